#!/bin/sh
# Writes manifests as kubeadm does: manifests.sh NAME ADDRESS MEMBERS [API-SERVER]. MEMBERS are those of etcd's initial cluster.
set -eu
name=$1 address=$2 members=$3 pki=/etc/kubernetes/pki folder=/etc/kubernetes/manifests
umask 077
mkdir -p "$folder" /var/lib/etcd

volume() { echo "v$1" | tr / -; }

# pod NAME IMAGE FOLDER...: the manifest of a pod that sees these folders; its command comes from standard input.
pod() {
  component=$1 image=$2
  shift 2
  cat <<END
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kubeadm.kubernetes.io/$component.advertise-address.endpoint: $address
  labels:
    component: $component
    tier: control-plane
  name: $component
  namespace: kube-system
spec:
  containers:
  - command:
$(sed 's/^/    - /')
    image: $image
    imagePullPolicy: IfNotPresent
    name: $component
    resources:
      requests:
        cpu: 100m
    volumeMounts:
END
  for mount; do printf '%s\n' "    - mountPath: $mount" "      name: $(volume "$mount")"; done
  printf '%s\n' "  hostNetwork: true" "  priority: 2000001000" "  priorityClassName: system-node-critical" \
    "  securityContext:" "    seccompProfile:" "      type: Unconfined" "  volumes:"
  for mount; do printf '%s\n' "  - hostPath:" "      path: $mount" "      type: DirectoryOrCreate" "    name: $(volume "$mount")"; done
  echo "status: {}"
}

pod etcd localhost/etcd:1 "$pki/etcd" /var/lib/etcd <<END >"$folder/etcd.yaml"
etcd
--advertise-client-urls=https://$address:2379
--cert-file=$pki/etcd/server.crt
--client-cert-auth=true
--data-dir=/var/lib/etcd
--initial-advertise-peer-urls=https://$address:2380
--initial-cluster=$members
--key-file=$pki/etcd/server.key
--listen-client-urls=https://127.0.0.1:2379,https://$address:2379
--listen-metrics-urls=http://127.0.0.1:2381
--listen-peer-urls=https://$address:2380
--name=$name
--peer-cert-file=$pki/etcd/peer.crt
--peer-client-cert-auth=true
--peer-key-file=$pki/etcd/peer.key
--peer-trusted-ca-file=$pki/etcd/ca.crt
--snapshot-count=10000
--trusted-ca-file=$pki/etcd/ca.crt
--logger=zap
END
[ -n "${4:-}" ] || exit 0
pod kube-apiserver localhost/kube-apiserver:1 "$pki" <<END >"$folder/kube-apiserver.yaml"
kube-apiserver
--advertise-address=$address
--allow-privileged=true
--authorization-mode=Node,RBAC
--client-ca-file=$pki/ca.crt
--enable-admission-plugins=NodeRestriction
--enable-bootstrap-token-auth=true
--etcd-cafile=$pki/etcd/ca.crt
--etcd-certfile=$pki/apiserver-etcd-client.crt
--etcd-keyfile=$pki/apiserver-etcd-client.key
--etcd-servers=https://127.0.0.1:2379
--secure-port=6443
--service-account-issuer=https://kubernetes.default.svc.cluster.local
--service-account-key-file=$pki/sa.pub
--service-account-signing-key-file=$pki/sa.key
--service-cluster-ip-range=10.96.0.0/12
--tls-cert-file=$pki/apiserver.crt
--tls-private-key-file=$pki/apiserver.key
END
