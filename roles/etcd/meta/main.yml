# etcd needs no tasks other than those of the generic role `node`.
dependencies: [node]
