"""The Pod bridge network and the firewall that isolates it.

Pods cannot reach anything outside the bridge. On the host, they can reach only the API server, the
DNS server and the loopback ports passed to `expose`. The firewall is needed because any program on
the host may listen on all addresses, including that of the bridge.
"""

from contextlib import suppress
from pathlib import Path

from tests.e2e.node.paths import ADDRESS, API_PORT, BRIDGE, DNS_PORT
from tests.e2e.node.programs import Failed, run

# Without a fixed address, a bridge takes that of its first Pod, and changes it with the Pod.
_MAC = "02:00:0a:db:58:01"
_FIREWALL = "database-hooks-node"
# Includes kube-proxy's tables, which it leaves behind when it exits.
_TABLES = (f"inet {_FIREWALL}", "ip kube-proxy", "ip6 kube-proxy")

_RULES = f"""
table inet {_FIREWALL} {{
  set exposed {{ type inet_service; }}
  chain exposing {{ type nat hook prerouting priority -110;
    iifname "{BRIDGE}" ip daddr {ADDRESS} tcp dport @exposed dnat ip to 127.0.0.1
  }}
  chain exposing_here {{ type nat hook output priority -110;
    ip daddr {ADDRESS} tcp dport @exposed dnat ip to 127.0.0.1
  }}
  chain forward {{ type filter hook forward priority -10; policy accept;
    iifname "{BRIDGE}" oifname != "{BRIDGE}" drop
    iifname != "{BRIDGE}" oifname "{BRIDGE}" drop
  }}
  chain input {{ type filter hook input priority -10; policy accept;
    iifname != "{BRIDGE}" accept
    ct state established,related accept
    ct status dnat accept
    meta l4proto {{ icmp, ipv6-icmp }} accept
    ip daddr {ADDRESS} tcp dport {{ {API_PORT}, {DNS_PORT} }} accept
    ip daddr {ADDRESS} udp dport {DNS_PORT} accept
    drop
  }}
}}
"""


def up() -> None:
    """Create the bridge and the firewall."""
    run("ip", "link", "add", BRIDGE, "address", _MAC, "type", "bridge")
    run("ip", "address", "add", f"{ADDRESS}/24", "dev", BRIDGE)
    run("ip", "link", "set", BRIDGE, "up")
    set_sysctl("net.ipv4.ip_forward", "1")
    # Replies between two Pods that talk through a Service must pass kube-proxy's rules.
    set_sysctl("net.bridge.bridge-nf-call-iptables", "1")
    set_sysctl(f"net.ipv4.conf.{BRIDGE}.route_localnet", "1")
    run("nft", "-f", "-", stdin=_RULES)


def expose(port: int) -> None:
    """Forward a port of the bridge's address to 127.0.0.1, for Pods and for the host."""
    run("nft", "add", "element", "inet", _FIREWALL, "exposed", f"{{ {port} }}")


def down() -> None:
    """Remove the bridge, its interfaces and the firewall. Idempotent."""
    for line in run("ip", "-o", "link", "show").splitlines():
        name = line.split(": ")[1].partition("@")[0]
        if f"master {BRIDGE} " in line or name == BRIDGE:
            with suppress(Failed):  # already deleted with its Pod's network namespace
                run("ip", "link", "delete", name)
    for table in tables():
        if table in _TABLES:
            run("nft", "delete", "table", *table.split())


def tables() -> list[str]:
    """Return the nftables tables of the machine, as `family name`."""
    return [line.removeprefix("table ") for line in run("nft", "list", "tables").splitlines()]


def sysctl(name: str) -> str | None:
    """Return a kernel parameter, or None if this kernel lacks it."""
    path = _sysctl(name)
    return path.read_text().strip() if path.exists() else None


def set_sysctl(name: str, value: str) -> None:
    """Set a kernel parameter."""
    _sysctl(name).write_text(value)


def _sysctl(name: str) -> Path:
    return Path("/proc/sys", *name.split("."))
