// A server that has etcd and the API server in one process, laid out as k3s does it.
//
// k3s-server ETCD-CONFIG OPTION... takes the options of the API server.
package main

import (
	"log"
	"os"

	"go.etcd.io/etcd/server/v3/embed"
	"k8s.io/component-base/cli"
	"k8s.io/kubernetes/cmd/kube-apiserver/app"
)

func main() {
	config, err := embed.ConfigFromFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	etcd, err := embed.StartEtcd(config)
	if err != nil {
		log.Fatal(err)
	}
	<-etcd.Server.ReadyNotify()
	command := app.NewAPIServerCommand()
	command.SetArgs(os.Args[2:])
	cli.Run(command)
	etcd.Close()
}
