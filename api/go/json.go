package parley

import (
	"context"
	"encoding/json"
)

// Typed is a view of a keyspace in which each value is a T in JSON. A value that cannot be encoded
// or decoded fails the call before anything is written.
type Typed[T any] struct{ keys *Keys }

// JSON returns a typed view, which costs nothing.
func (k *Keys) JSON[T any]() Typed[T] { return Typed[T]{k} }

// Get is [Keys.Get], and also returns the decoded values: none for an absent key, and several for siblings.
func (t Typed[T]) Get(ctx context.Context, key string, options ...Option) ([]T, Read, error) {
	read, err := t.keys.Get(ctx, key, options...)
	if err != nil {
		return nil, read, err
	}
	values, err := t.Decode(read.Values)
	return values, read, err
}

// Decode decodes the values of a read, row, event or failed condition, or fails with [ErrInvalid].
func (Typed[T]) Decode(values []Value) ([]T, error) {
	decoded := make([]T, len(values))
	for i, value := range values {
		if err := json.Unmarshal(value.Data, &decoded[i]); err != nil {
			return nil, invalid("the value is no %T in JSON: %v", decoded[i], err).because(err)
		}
	}
	return decoded, nil
}

// Encode returns the bytes of a value, as for a [Write], or fails with [ErrInvalid].
func (Typed[T]) Encode(value T) ([]byte, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, invalid("the value cannot be JSON: %v", err).because(err)
	}
	return text, nil
}

// Put is [Keys.Put] of the encoded value.
func (t Typed[T]) Put(ctx context.Context, key string, value T, options ...Option) (Receipt, error) {
	text, err := t.Encode(value)
	if err != nil {
		return Receipt{}, err
	}
	return t.keys.Put(ctx, key, text, options...)
}

// PutIf is [Keys.PutIf] of the encoded value.
func (t Typed[T]) PutIf(ctx context.Context, key string, value T, condition Condition, options ...Option) (Receipt, error) {
	text, err := t.Encode(value)
	if err != nil {
		return Receipt{}, err
	}
	return t.keys.PutIf(ctx, key, text, condition, options...)
}

// Update is [Keys.Update] with decoded values.
func (t Typed[T]) Update(ctx context.Context, key string, merge func(values []T) (T, error), options ...Option) (Receipt, error) {
	return t.keys.Update(ctx, key, func(texts [][]byte) ([]byte, error) {
		values := make([]Value, len(texts))
		for i, text := range texts {
			values[i].Data = text
		}
		decoded, err := t.Decode(values)
		if err != nil {
			return nil, err
		}
		merged, err := merge(decoded)
		if err != nil {
			return nil, err
		}
		return t.Encode(merged)
	}, options...)
}
