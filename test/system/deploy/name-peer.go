// Prints the answer of the TCP server at HOST:PORT, with the resolver of Go.
package main

import (
	"io"
	"log"
	"net"
	"os"
)

func main() {
	server, err := net.Dial("tcp", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	io.Copy(os.Stdout, server)
}
