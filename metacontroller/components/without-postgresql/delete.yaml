# Deletes the objects that the patch target selects. Keep this patch in a separate file: kubectl
# 1.33 and earlier (Kustomize before 5.7) crashes on a delete patch in a file with several patches.
$patch: delete
apiVersion: v1
kind: Any
metadata:
  name: any
