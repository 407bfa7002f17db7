# Unseals and prepares OpenBao each time that it starts.
# NOT FOR PRODUCTION: the unseal key is stored next to the data, and BAO_TOKEN becomes a root token.
set -eu
keys=/openbao/file/keys
public=$BAO_TOKEN

# The exit code is 2 while the server is sealed, and 1 until it listens.
until bao status >/dev/null || [ $? = 2 ]; do sleep 1; done
[ -s $keys ] || bao operator init -key-shares=1 -key-threshold=1 >$keys
bao operator unseal "$(sed -n 's/^Unseal Key 1: //p' $keys)"
until bao status | grep '^HA Mode  *active'; do sleep 1; done

bao token lookup >/dev/null ||
  BAO_TOKEN=$(sed -n 's/^Initial Root Token: //p' $keys) bao token create -orphan -id="$public"
bao secrets list | grep '^secret/ ' || bao secrets enable -path=secret kv-v2
sh /openbao/config/onboard.sh
