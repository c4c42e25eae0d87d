package parley

import (
	"bytes"
	"context"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"math/big"
	"strconv"
)

// These are the rules of the package encoding/json, but nothing is rounded or replaced.
var viewOptions = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false),
	json.WithUnmarshalers(json.UnmarshalFromFunc(keepDigits)))

// keepDigits reads a number for an `any` as a float64 only if that is written with the same digits.
func keepDigits(in *jsontext.Decoder, into *any) error {
	if in.PeekKind() != '0' {
		return errors.ErrUnsupported
	}
	text, err := in.ReadValue()
	if number, _ := strconv.ParseFloat(string(text), 64); bytes.Equal(encode(number), text) {
		*into = number
	} else {
		*into = jsonv1.Number(text)
	}
	return err
}

// Typed is a view of a keyspace in which each value is a T in JSON, as the package encoding/json
// has it. A value that cannot be encoded or decoded, such as text that is not UTF-8, fails the call
// before anything is written. In an `any`, a number whose digits a float64 would change is a
// [encoding/json.Number].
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
		if err := json.Unmarshal(value.Data, &decoded[i], viewOptions); err != nil {
			return nil, invalid("the value is no %T in JSON: %v", decoded[i], err).because(err)
		}
	}
	return decoded, nil
}

// Encode returns the bytes of a value, as for a [Write], or fails with [ErrInvalid].
func (Typed[T]) Encode(value T) ([]byte, error) {
	text, err := json.Marshal(value, viewOptions)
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

// Update is [Keys.Update] with decoded values. It fails if a floating-point field of T would round a
// stored number.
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
		for i, text := range texts {
			if again, err := t.Encode(decoded[i]); err == nil && !bytes.Equal(again, text) {
				if e := checkNumbers(text, again); e != nil {
					return nil, e
				}
			}
		}
		merged, err := merge(decoded)
		if err != nil {
			return nil, err
		}
		return t.Encode(merged)
	}, options...)
}

// checkNumbers refuses a copy of JSON in which a number has another value.
func checkNumbers(stored, copied []byte) *Error {
	before := numbersOf(stored)
	for place, text := range numbersOf(copied) {
		if old, isKnown := before[place]; isKnown && old != text {
			one, isOne := new(big.Rat).SetString(old)
			other, isOther := new(big.Rat).SetString(text)
			if !isOne || !isOther || one.Cmp(other) != 0 {
				return invalid("the type would turn %.50s at %q into %s: give that field the type json.Number", old, place, text)
			}
		}
	}
	return nil
}

func numbersOf(text []byte) map[jsontext.Pointer]string {
	numbers, in := map[jsontext.Pointer]string{}, jsontext.NewDecoder(bytes.NewReader(text), viewOptions)
	for token, err := in.ReadToken(); err == nil; token, err = in.ReadToken() {
		if token.Kind() == '0' {
			numbers[in.StackPointer()] = token.String()
		}
	}
	return numbers
}
