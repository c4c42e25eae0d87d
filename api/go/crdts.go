package parley

import "context"

func (k *Keys) count(ctx context.Context, name, key string, kind kind, words Command, options []Option) (int64, error) {
	return run(ctx, k, name, key, forQuery, options, func(c *call) (int64, *Error) {
		if kind == command && len(words) == 1 {
			return 0, nil // An empty collection changes nothing.
		}
		return lastReply[int64](c, kind, words)
	})
}

func commandOf(name string, arguments []string) Command {
	words := Command{name}
	for _, argument := range arguments {
		words = append(words, argument)
	}
	return words
}

// Add adds to a counter that merges by itself, and returns the total that one replica sees.
//
// Like all updates of CRDTs, it needs only its level, and gives [ErrInvalid] for a key of another
// type. After [ErrUnknown] it has taken effect once or not at all, so a repetition may count twice.
func (k *Keys) Add(ctx context.Context, key string, by int64, options ...Option) (int64, error) {
	return k.count(ctx, "add", key, command, Command{"ADD", by}, options)
}

// Total returns the total of a counter that merges by itself, which is 0 for an absent key.
func (k *Keys) Total(ctx context.Context, key string, options ...Option) (int64, error) {
	return k.count(ctx, "total", key, reading, Command{"TOTAL"}, options)
}

// AddMembers adds to a set that merges by itself, and returns how many members were new to one
// replica. It fails like [Keys.Add].
func (k *Keys) AddMembers(ctx context.Context, key string, members []string, options ...Option) (int64, error) {
	return k.count(ctx, "add_members", key, command, commandOf("ADDMEMBER", members), options)
}

// RemoveMembers removes from a set that merges by itself, and returns how many members one replica
// had. A concurrent addition wins. It fails like [Keys.Add].
func (k *Keys) RemoveMembers(ctx context.Context, key string, members []string, options ...Option) (int64, error) {
	return k.count(ctx, "remove_members", key, command, commandOf("REMOVEMEMBER", members), options)
}

// Members returns the sorted members of a set that merges by itself, and none for an absent key.
func (k *Keys) Members(ctx context.Context, key string, options ...Option) ([]string, error) {
	return run(ctx, k, "members", key, forQuery, options, func(c *call) ([]string, *Error) {
		members, e := lastReply[[]any](c, reading, Command{"MEMBERS"})
		return stringsOf(members), e
	})
}

func stringsOf(replies []any) (texts []string) {
	for _, reply := range replies {
		texts = append(texts, textOf(reply))
	}
	return texts
}

// Changes are made to a map in the order of these fields.
type Changes struct {
	Remove []string          // What others set or add concurrently stays.
	Set    map[string]string // What others set concurrently stays as a sibling.
	Add    map[string]int64  // An absent field counts as 0, and concurrent additions add up.
}

// ChangeFields changes a map that merges by itself, as one update, and returns the totals of the
// fields in Add as one replica sees them. It fails like [Keys.Add].
func (k *Keys) ChangeFields(ctx context.Context, key string, changes Changes, options ...Option) (map[string]int64, error) {
	return run(ctx, k, "change_fields", key, forQuery, options, func(c *call) (map[string]int64, *Error) {
		var commands []Command
		if len(changes.Remove) > 0 {
			commands = append(commands, commandOf("REMOVEFIELD", changes.Remove))
		}
		if len(changes.Set) > 0 {
			commands = append(commands, setFieldsCommand(changes.Set))
		}
		places := map[string]int{}
		for field, by := range changes.Add {
			places[field], commands = len(commands), append(commands, Command{"ADDTOFIELD", field, by})
		}
		if commands == nil {
			return map[string]int64{}, nil
		}
		applied, e := c.applyAll(command, commands...)
		if e != nil {
			return nil, e
		}
		totals := map[string]int64{}
		for field, place := range places {
			totals[field], _ = applied.Replies[place].(int64)
		}
		return totals, nil
	})
}

// SetFields sets fields as [Keys.ChangeFields] does, and returns how many were new to one replica.
func (k *Keys) SetFields(ctx context.Context, key string, fields map[string]string, options ...Option) (int64, error) {
	return k.count(ctx, "set_fields", key, command, setFieldsCommand(fields), options)
}

func setFieldsCommand(fields map[string]string) Command {
	words := Command{"SETFIELD"}
	for field, value := range fields {
		words = append(words, field, value)
	}
	return words
}

// RemoveFields removes fields as [Keys.ChangeFields] does, and returns how many one replica had.
func (k *Keys) RemoveFields(ctx context.Context, key string, fields []string, options ...Option) (int64, error) {
	return k.count(ctx, "remove_fields", key, command, commandOf("REMOVEFIELD", fields), options)
}

// AddToField adds to a field as [Keys.ChangeFields] does, and returns the total that one replica sees.
func (k *Keys) AddToField(ctx context.Context, key, field string, by int64, options ...Option) (int64, error) {
	return k.count(ctx, "add_to_field", key, command, Command{"ADDTOFIELD", field, by}, options)
}

// Fields returns the fields of a map that merges by itself, and none for an absent key. A field
// with concurrent values has the first in fields, and all of them in siblings.
func (k *Keys) Fields(ctx context.Context, key string, options ...Option) (fields map[string]string, siblings map[string][]string, err error) {
	found, err := run(ctx, k, "fields", key, forQuery, options, func(c *call) (map[string]any, *Error) {
		return lastReply[map[string]any](c, reading, Command{"FIELDS", "SIBLINGS"})
	})
	fields, siblings = make(map[string]string, len(found)), map[string][]string{}
	for field, reply := range found {
		if list, _ := reply.([]any); len(list) > 0 {
			if fields[field] = textOf(list[0]); len(list) > 1 {
				siblings[field] = stringsOf(list)
			}
		}
	}
	return fields, siblings, err
}
