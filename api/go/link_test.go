package parley

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// named returns a client of db.test, a name that has the address of a new node for each handler.
func named(t *testing.T, config Config, handlers ...handler) (*Client, []*mock) {
	var hosts []string
	var nodes []*mock
	port := "0"
	for i, handle := range handlers {
		hosts = append(hosts, net.IPv4(127, 0, 1, byte(1+i)).String())
		nodes = append(nodes, startMock(t, handle, func(server *httptest.Server) {
			server.Listener.Close()
			server.Listener = must(net.Listen("tcp", net.JoinHostPort(hosts[i], port)))
			server.Start()
		}))
		_, port = splitEndpoint(nodes[0].address)
	}
	config.Endpoints = []string{"db.test:" + port}
	db := open(t, config)
	db.cluster.lookup = func(context.Context, string) ([]string, error) { return hosts, nil }
	return db, nodes
}

func TestEveryAddressOfANameIsAsked(t *testing.T) {
	db, nodes := named(t, Config{}, healthy, refusing(503, "not_ready"), healthy)
	nodes[0].isFrozen.Store(true)
	equal(t, impatientGet(db), nil)
	equal(t, len(nodes[2].seen()), 1)
}

func TestHostIsNumericUnlessAProxyMayNeedTheName(t *testing.T) {
	for _, isProxy := range []bool{false, true} {
		db, nodes := named(t, Config{NoDiscovery: isProxy}, healthy)
		equal(t, blindPut(db), nil)
		equal(t, nodes[0].seen()[0].Host, map[bool]string{false: nodes[0].address, true: db.cluster.config.Endpoints[0]}[isProxy])
	}
}

func TestOneSilenceEndsAllIdleConnections(t *testing.T) {
	const burst = 8
	var forgotten sync.Map
	isFull := make(chan struct{})
	db, nodes := mocks(t, Config{}, func(w http.ResponseWriter, r received) {
		if _, isForgotten := forgotten.Load(r.RemoteAddr); isForgotten {
			silent(w, r)
		} else {
			held(isFull, healthy)(w, r)
		}
	})
	results := manyGets(db, burst)
	eventually(t, func() bool { return len(nodes[0].seen()) == burst })
	for _, r := range nodes[0].seen() {
		forgotten.Store(r.RemoteAddr, true)
	}
	close(isFull)
	for _, result := range results {
		equal(t, result(), nil)
	}
	eventually(t, func() bool {
		// Another code means that the machine was too busy to send it.
		return failsWith(t, errorOf(db.Get(background, "k", WithTimeout(100*time.Millisecond)))).Code == "unavailable"
	})
	must(db.Get(background, "k"))
}

// secured returns a node that speaks TLS, and the configuration that trusts it.
func secured(t *testing.T) (*mock, *tls.Config) {
	roots := x509.NewCertPool()
	return startMock(t, healthy, func(server *httptest.Server) {
		server.StartTLS()
		roots.AddCert(server.Certificate())
	}), &tls.Config{RootCAs: roots}
}

func TestRootAndPasswordChangeWithoutANewClient(t *testing.T) {
	node, trusting := secured(t)
	var config atomic.Pointer[tls.Config]
	var password atomic.Pointer[string]
	db := open(t, Config{
		Endpoints:    []string{node.address},
		GetTLSConfig: func(context.Context) (*tls.Config, error) { return config.Load(), nil },
		GetPassword:  func(context.Context) (string, error) { return *password.Load(), nil },
	})
	password.Store(&somePassword)
	contains(t, failsWith(t, blindPut(db), ErrUnavailable), "GetTLSConfig")
	config.Store(&tls.Config{RootCAs: x509.NewCertPool()})
	eventually(t, func() bool {
		return strings.Contains(failsWith(t, blindPut(db), ErrUnavailable).Message, "TLS has failed")
	})
	config.Store(trusting)
	eventually(t, func() bool { return blindPut(db) == nil })
	password.Store(new(""))
	contains(t, failsWith(t, blindPut(db), ErrUnavailable), "GetPassword")
	later := strings.ReplaceAll(somePassword, "0", "1")
	password.Store(&later)
	equal(t, blindPut(db), nil)
	equal(t, len(node.seen()), 2)
	for i, want := range []string{somePassword, later} {
		equal(t, node.seen()[i].Header.Get("Authorization"), "Bearer "+want)
	}
}

func TestPasswordOfTheHookIsNotSentToANodeWithoutTLS(t *testing.T) {
	db, nodes := mocks(t, Config{GetPassword: func(context.Context) (string, error) { return somePassword, nil }}, healthy)
	failsWith(t, blindPut(db), ErrUnavailable)
	equal(t, nodes[0].greetings.Load()+int64(len(nodes[0].seen())), 0)
}

func TestSpareConnectionEndsBeforeItsNodeMissesTheLogin(t *testing.T) {
	node, trusting := secured(t)
	db := open(t, Config{
		Endpoints: []string{node.address}, Password: somePassword,
		GetTLSConfig: func(context.Context) (*tls.Config, error) { return trusting, nil },
	})
	db.cluster.maxSpare = time.Millisecond
	spare := must(db.cluster.nodes[0].dial(background, "", ""))
	defer time.AfterFunc(longTimeout, func() { spare.Close() }).Stop()
	equal(t, errors.Is(errorOf(spare.Read(make([]byte, 1))), os.ErrDeadlineExceeded), true)
}
