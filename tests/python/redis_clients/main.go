// Writes through go-redis in both modes; see ../redis_failover.py.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func write(name string, client redis.Cmdable) {
	for n := 0; ; n++ {
		outcome, err := client.Set(context.Background(), fmt.Sprint(name, ":", n), n, 0).Result()
		if err != nil {
			outcome = err.Error()
		}
		fmt.Println(name, n, outcome)
		time.Sleep(200 * time.Millisecond)
	}
}

// go-redis takes the timeout of a handshake for that of its caller, and would stay with a frozen
// sentinel. So this dialer reports another kind of timeout.
func dialer(config *tls.Config) func(context.Context, string, string) (net.Conn, error) {
	dial := redis.NewDialer(&redis.Options{DialTimeout: 3 * time.Second, TLSConfig: config})
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		connection, err := dial(ctx, network, address)
		if errors.Is(err, context.DeadlineExceeded) {
			return nil, os.ErrDeadlineExceeded
		}
		return connection, err
	}
}

func main() {
	nodes, password := strings.Split(os.Getenv("NODES"), ","), os.Getenv("PASSWORD")
	var config *tls.Config
	if password != "" {
		ca, err := os.ReadFile(os.Getenv("CA"))
		if err != nil {
			log.Fatal(err)
		}
		config = &tls.Config{RootCAs: x509.NewCertPool()}
		config.RootCAs.AppendCertsFromPEM(ca)
	}
	cluster := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: nodes, Password: password, TLSConfig: config,
		DialTimeout: 3 * time.Second, MaxRedirects: 8, MinRetryBackoff: 200 * time.Millisecond,
	})
	go func() {
		for range time.Tick(time.Second) {
			cluster.ReloadState(context.Background())
		}
	}()
	go write("go-redis-cluster", cluster)
	write("go-redis-sentinel", redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "parley", SentinelAddrs: nodes,
		Password: password, SentinelPassword: password, Dialer: dialer(config),
		MinRetryBackoff: 200 * time.Millisecond,
	}))
}
