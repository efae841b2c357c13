# Installs systemd units for containerd and a kubelet that runs static pods. Run it as root on a sandbox host. The
# working directory must contain built/kubelet and the images built/*.tar. If it also contains built/crio and
# built/pinns, CRI-O replaces containerd.

# The kubelet and runc need cgroup v1, /dev/kmsg and several writable sysctls.
cat >/usr/local/sbin/ready-for-pods <<'END'
#!/bin/sh
mount -o remount,rw /sys/fs/cgroup
umount /proc/cgroups
for controller in cpu cpuacct cpuset memory devices freezer blkio pids; do
  mkdir -p /sys/fs/cgroup/$controller
  mountpoint -q /sys/fs/cgroup/$controller || mount -t cgroup -o $controller cgroup /sys/fs/cgroup/$controller
done
touch /run/kmsg
[ -e /dev/kmsg ] || touch /dev/kmsg
mount --bind /run/kmsg /dev/kmsg
for sysctl in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
  file=/run/switch-$(basename $sysctl)
  cat /proc/sys/$sysctl >"$file"
  mount --bind "$file" /proc/sys/$sysctl
done
exit 0
END
cat >/usr/local/sbin/runc-here <<'END'
#!/usr/bin/python3
"""Run runc without the capabilities and limits that a sandbox host does not support."""
import json, os, sys
if "create" in sys.argv:
    path = os.path.join(sys.argv[sys.argv.index("--bundle") + 1], "config.json")
    with open(path) as file:
        config = json.load(file)
    lacks = {f"CAP_{name}" for name in "MKNOD SYS_MODULE SYS_RAWIO SYS_BOOT SYS_TIME SYS_RESOURCE".split()}
    for kind in config["process"]["capabilities"].values():
        kind[:] = [name for name in kind if name not in lacks]
    config["process"].pop("oomScoreAdj", None)
    config["linux"].get("resources", {}).pop("hugepageLimits", None)
    with open(path, "w") as file:
        json.dump(config, file)
os.execv("/usr/sbin/runc", ["runc", *sys.argv[1:]])
END
chmod +x /usr/local/sbin/ready-for-pods /usr/local/sbin/runc-here
mkdir -p /var/lib/kubelet
if [ -e built/crio ]; then
  runtime="/usr/local/bin/crio --config /etc/crio/crio.conf" socket=/run/crio/crio.sock
  mkdir -p /etc/crio/crio.conf.d /etc/containers /etc/cni/net.d
  cp built/crio built/pinns /usr/local/bin/
  echo '{"default": [{"type": "insecureAcceptAnything"}]}' >/etc/containers/policy.json
  cat >/etc/crio/crio.conf <<'END'
[crio]
storage_driver = "vfs"
[crio.runtime]
conmon_cgroup = "pod"
cgroup_manager = "cgroupfs"
default_runtime = "runc"
pinns_path = "/usr/local/bin/pinns"
apparmor_profile = "unconfined"
[crio.runtime.runtimes.runc]
runtime_path = "/usr/local/sbin/runc-here"
[crio.image]
pause_image = "localhost/pause:1"
pause_command = ""
END
else
  runtime=/usr/bin/containerd socket=/run/containerd/containerd.sock
  mkdir -p /etc/containerd
  cat >/etc/containerd/config.toml <<'END'
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "native"
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
      BinaryName = "/usr/local/sbin/runc-here"
END
fi
cat >/var/lib/kubelet/config.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
staticPodPath: /etc/kubernetes/manifests
containerRuntimeEndpoint: unix://$socket
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
makeIPTablesUtilChains: false
localStorageCapacityIsolation: false
featureGates: {KubeletInUserNamespace: true}
END
cp built/kubelet /usr/local/bin/kubelet
cat >/etc/systemd/system/pod-runtime.service <<END
[Service]
ExecStartPre=/usr/local/sbin/ready-for-pods
ExecStart=$runtime
KillMode=process
Delegate=yes
[Install]
WantedBy=multi-user.target
END
cat >/etc/systemd/system/kubelet.service <<'END'
[Unit]
After=pod-runtime.service
[Service]
ExecStart=/usr/local/bin/kubelet --config=/var/lib/kubelet/config.yaml
Restart=always
RestartSec=10
KillMode=process
[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload
systemctl enable --now pod-runtime
timeout 30 sh -c 'until [ -S "$0" ]; do sleep 0.1; done' "$socket"
for image in built/*.tar; do
  if [ -e built/crio ]; then
    name=$(basename "$image" .tar)
    skopeo copy -q "docker-archive:$image" "containers-storage:[vfs@/var/lib/containers/storage+/run/containers/storage]localhost/$name:1"
  else
    ctr -n k8s.io images import --snapshotter native "$image"
  fi
done
systemctl enable --now kubelet
