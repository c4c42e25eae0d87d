package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"sync"

	parley "parley.example/parley.git/api/go"
)

type client struct {
	*parley.Client
	mutex    sync.Mutex
	observed []object
}

func (c *client) observe(call parley.Call) {
	nodes := each(call.Attempts, func(attempt parley.Attempt) string { return attempt.Node })
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.observed = append(c.observed, object{
		"call": call.Name, "keyspace": call.Keyspace, "key": data(call.Key), "outcome": call.Outcome, "nodes": nodes,
	})
	if len(c.observed) > 1000 {
		c.observed = c.observed[1:]
	}
}

func (l *line) run(ctx context.Context) (object, error) {
	switch l.Call {
	case "open":
		return nil, l.open()
	case "cancel":
		if cancel, isRunning := named.Load(l.Target); isRunning {
			cancel.(context.CancelFunc)()
		}
		return nil, nil
	}
	switch on, _ := named.Load(l.On); on := on.(type) {
	case *client:
		return l.onClient(ctx, on)
	case *parley.Session:
		if l.Call == "token" {
			return object{"token": on.Token(parley.DefaultTokenSize), "has_bad_token": on.HasBadToken()}, nil
		} else if l.Keyspace != "" {
			return l.onKeys(ctx, on.Keyspace(l.Keyspace))
		}
		return l.onKeys(ctx, &on.Keys)
	case *parley.Lock:
		if l.Call == "release" {
			return nil, on.Release(ctx)
		}
		return object{"is_held": on.Held()}, nil
	case *parley.Watch:
		if l.Call == "close" {
			return nil, on.Close()
		}
		event, err := on.Next(ctx)
		return object{"kind": event.Kind, "key": data(event.Key), "values": dataOf(event.Values), "position": event.Position}, err
	}
	return nil, fmt.Errorf("nothing has the name %q", l.On)
}

func (l *line) open() (err error) {
	c := new(client)
	c.Client, err = parley.Open(parley.Config{
		Endpoints: l.Endpoints, Keyspace: l.Keyspace, Timeout: l.Timeout.duration(), DC: l.DC,
		NoDiscovery: l.Discover != nil && !*l.Discover, MaxInFlight: l.MaxInFlight,
		Password: l.Password, CAFile: l.CAFile, ServerName: l.ServerName, Observer: c.observe,
	})
	if err == nil {
		named.Store(l.As, c)
	}
	return err
}

func (l *line) onClient(ctx context.Context, c *client) (object, error) {
	db, options := c.Client, l.options()
	if l.Keyspace != "" {
		db = db.Keyspace(l.Keyspace)
	}
	switch l.Call {
	case "close":
		return nil, db.Close()
	case "observed":
		c.mutex.Lock()
		defer c.mutex.Unlock()
		calls := c.observed
		c.observed = nil
		return object{"calls": calls}, nil
	case "ids":
		return numberJSON(db.IDs(ctx, string(l.Key), l.Count, options...))
	case "put_many":
		_, err := db.PutMany(ctx, l.writes(), options...)
		return nil, err
	case "batch":
		return receiptJSON(db.Batch(ctx, l.writes(), options...))
	case "range":
		return rowsJSON(db.Range(ctx, string(l.Prefix), options...))
	case "scan":
		return rowsJSON(db.Scan(ctx, string(l.Prefix), options...))
	case "delete_range":
		deleted, err := db.DeleteRange(ctx, string(l.Prefix), options...)
		return numberJSON(int64(deleted.Rows), err)
	case "create_keyspace":
		settings := parley.Settings{ReplicationFactor: l.RF, Conflicts: l.Conflicts, Separator: l.Separator}
		_, err := db.CreateKeyspace(ctx, l.Name, settings, options...)
		return nil, err
	case "drop_keyspace":
		_, err := db.DropKeyspace(ctx, l.Name, options...)
		return nil, err
	case "keyspaces":
		all, err := db.Keyspaces(ctx, options...)
		return object{"names": each(all, func(one parley.Keyspace) string { return one.Name })}, err
	case "session":
		named.Store(l.As, db.Session(l.Token))
		return nil, nil
	case "lock":
		lock, err := db.Lock(ctx, string(l.Key), options...)
		if err != nil {
			return nil, err
		}
		named.Store(l.As, lock)
		return numberJSON(lock.Token(), nil)
	case "watch":
		watch, err := db.Watch(ctx, string(l.Prefix), options...)
		named.Store(l.As, watch)
		return nil, err
	}
	return l.onKeys(ctx, &db.Keys)
}

func (l *line) onKeys(ctx context.Context, db *parley.Keys) (object, error) {
	key, value, options := string(l.Key), []byte(valueOf(l.Value)), l.options()
	condition := parley.Condition{Absent: l.Absent, Version: l.Version, Fence: int64(l.Fence)}
	switch l.Call {
	case "get":
		read, err := db.Get(ctx, key, options...)
		return readJSON(read), err
	case "get_many":
		reads, err := db.GetMany(ctx, texts(l.Keys), options...)
		return object{"reads": each(reads, readJSON)}, err
	case "put":
		return receiptJSON(db.Put(ctx, key, value, options...))
	case "delete":
		return receiptJSON(db.Delete(ctx, key, options...))
	case "update":
		return receiptJSON(db.Update(ctx, key, l.merge, options...))
	case "expire":
		_, err := db.Expire(ctx, key, parley.After(l.Expiry.duration()), options...)
		return nil, err
	case "put_if":
		return receiptJSON(db.PutIf(ctx, key, value, condition, options...))
	case "delete_if":
		return receiptJSON(db.DeleteIf(ctx, key, condition, options...))
	case "increment":
		return numberJSON(db.Increment(ctx, key, int64(l.By), options...))
	case "apply":
		return appliedJSON(db.Apply(ctx, key, l.commands(), options...))
	case "query":
		return appliedJSON(db.Query(ctx, key, l.commands(), options...))
	case "add":
		return numberJSON(db.Add(ctx, key, int64(l.By), options...))
	case "total":
		return numberJSON(db.Total(ctx, key, options...))
	case "add_members":
		return numberJSON(db.AddMembers(ctx, key, texts(l.Members), options...))
	case "remove_members":
		return numberJSON(db.RemoveMembers(ctx, key, texts(l.Members), options...))
	case "members":
		members, err := db.Members(ctx, key, options...)
		return object{"members": each(members, func(member string) data { return data(member) })}, err
	case "change_fields":
		_, err := db.ChangeFields(ctx, key, l.changes(), options...)
		return nil, err
	case "fields":
		fields, _, err := db.Fields(ctx, key, options...)
		inHex := map[string]data{}
		for field, value := range fields {
			inHex[hex.EncodeToString([]byte(field))] = data(value)
		}
		return object{"fields": inHex}, err
	}
	return nil, fmt.Errorf("there is no call %q", l.Call)
}
