#!/bin/sh
# Usage: k3s.sh NAME ADDRESS MEMBERS
# Sets up a k3s-style server, with etcd and the API server in one process. Run it as root on a host with systemd, after
# certificates.sh. The working directory must contain built/k3s-server.
set -eu
name=$1 address=$2 members=$3 data=/var/lib/rancher/k3s
server=$data/server program=$data/data/current/bin/k3s-server
umask 077
mkdir -p "$server/db/etcd" "$server/cred" "${program%/*}"
cp -r /etc/kubernetes/pki "$server/tls"
sed 's#server: .*#server: https://127.0.0.1:6443#' /etc/kubernetes/admin.conf >"$server/cred/admin.kubeconfig"
rm -r /etc/kubernetes
install -m 755 built/k3s-server "$program"
tls=$server/tls
cat >"$server/db/etcd/config" <<END
advertise-client-urls: https://$address:2379
client-transport-security:
  cert-file: $tls/etcd/server.crt
  client-cert-auth: true
  key-file: $tls/etcd/server.key
  trusted-ca-file: $tls/etcd/ca.crt
data-dir: $server/db/etcd
election-timeout: 5000
heartbeat-interval: 500
initial-advertise-peer-urls: https://$address:2380
initial-cluster: $members
initial-cluster-state: new
listen-client-urls: https://127.0.0.1:2379,https://$address:2379
listen-metrics-urls: http://127.0.0.1:2381
listen-peer-urls: https://127.0.0.1:2380,https://$address:2380
log-outputs:
- stderr
logger: zap
name: $name-1a2b3c4d
peer-transport-security:
  cert-file: $tls/etcd/peer.crt
  client-cert-auth: true
  key-file: $tls/etcd/peer.key
  trusted-ca-file: $tls/etcd/ca.crt
snapshot-count: 10000
END
options="--advertise-address=$address --authorization-mode=Node,RBAC --client-ca-file=$tls/ca.crt --etcd-cafile=$tls/etcd/ca.crt
  --etcd-certfile=$tls/apiserver-etcd-client.crt --etcd-keyfile=$tls/apiserver-etcd-client.key --etcd-servers=https://127.0.0.1:2379
  --service-account-issuer=https://kubernetes.default.svc.cluster.local --service-account-key-file=$tls/sa.pub
  --service-account-signing-key-file=$tls/sa.key --service-cluster-ip-range=10.96.0.0/12 --tls-cert-file=$tls/apiserver.crt
  --tls-private-key-file=$tls/apiserver.key"
cat >/etc/systemd/system/k3s.service <<END
[Service]
ExecStart=/bin/bash -c 'cd $server && exec -a "/usr/local/bin/k3s server" $program $server/db/etcd/config $(echo $options)'
KillMode=process
Delegate=yes
Restart=always
RestartSec=5s
[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload
systemctl enable --now k3s
