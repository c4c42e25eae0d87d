// The host is a web server on net/http with one client, traced by OpenTelemetry, for
// tests/python/libraries_test.py:
//
//	host ADDRESS PORT
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"go.opentelemetry.io/contrib/instrumentation/net/http/httptrace/otelhttptrace"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	parley "parley.example/parley.git/api/go"
)

func main() {
	spans := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(sdk.NewTracerProvider(sdk.WithSpanProcessor(spans)))
	http.DefaultTransport = otelhttp.NewTransport(http.DefaultTransport)
	db, err := parley.Open(parley.Config{Timeout: 10 * time.Second, Observer: record})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	server := http.Server{Addr: net.JoinHostPort(os.Args[1], os.Args[2]), Handler: otelhttp.NewHandler(shop(db), "shop")}
	go func() {
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()
	<-ctx.Done()
	if err := server.Shutdown(context.Background()); err != nil {
		log.Fatal(err)
	}
	isOfCall := func(span sdk.ReadOnlySpan) bool { return span.Name() == "get" && span.Parent().IsValid() }
	if !slices.ContainsFunc(spans.Ended(), isOfCall) {
		log.Fatal("no call has a span under that of its request")
	}
}

func record(call parley.Call) {
	_, span := otel.Tracer("parley").Start(call.Context, call.Name, trace.WithTimestamp(call.Start))
	span.RecordError(call.Err)
	span.End()
}

func shop(db *parley.Client) http.Handler {
	routes, carts := http.NewServeMux(), db.JSON[[]string]()
	routes.Handle("POST /visits/{key}", route(func(r *http.Request) (any, error) {
		return db.Increment(r.Context(), r.PathValue("key"), 1)
	}))
	routes.Handle("POST /carts/{key}/{item}", route(func(r *http.Request) (any, error) {
		_, err := carts.Update(r.Context(), r.PathValue("key"), func(seen [][]string) ([]string, error) {
			return union(append(seen, []string{r.PathValue("item")})), nil
		})
		return nil, err
	}))
	routes.Handle("GET /carts/{key}", route(func(r *http.Request) (any, error) {
		seen, _, err := carts.Get(r.Context(), r.PathValue("key"))
		return union(seen), err
	}))
	return routes
}

// A route answers with its result in JSON, or with the status that suits its error.
type route func(*http.Request) (any, error)

func (serve route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	traced := httptrace.WithClientTrace(r.Context(), otelhttptrace.NewClientTrace(r.Context()))
	switch result, err := serve(r.WithContext(traced)); {
	case errors.Is(err, parley.ErrUnknown):
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		json.NewEncoder(w).Encode(result)
	}
}

// union never returns nil, which would be null in JSON.
func union(lists [][]string) []string {
	items := append([]string{}, slices.Concat(lists...)...)
	slices.Sort(items)
	return slices.Compact(items)
}
