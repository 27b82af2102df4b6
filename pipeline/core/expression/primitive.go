package expression

import "math"

// primitive is an operation on values, in the two shapes that the back ends need. A missing
// value is NaN among numbers and nil among bytes, and each primitive handles its own.
type primitive struct {
	bytes bool                                 // its result is a string or a Value
	row   func(args ...any) (any, error)       // for one row
	step  func(out int, in []int) func(*frame) // for columns, by their registers
	// operator is what expr's virtual machine has for it, if that gives the same result.
	operator string
}

// cell is a value in a column. A condition is a number: 1, 0, or NaN if it is missing.
type cell interface{ float64 | []byte }

var nan = math.NaN()

func isBytes[T cell]() bool {
	_, ok := any(*new(T)).([]byte)
	return ok
}

// registers returns the registers of a frame that hold T.
func registers[T cell](f *frame) [][]T {
	if numbers, ok := any(&f.numbers).(*[][]T); ok {
		return *numbers
	}
	return *any(&f.texts).(*[][]T)
}

// The result of a step may be in the register of an argument, so each loop reads a row before it
// writes it.

func of1[A, R cell](fn func(A) R) *primitive {
	return loop1(fn, func(out []R, x []A) {
		for i := range out {
			out[i] = fn(x[i])
		}
	})
}

// loop1 makes a primitive with a loop of its own, which saves a call for each row.
func loop1[A, R cell](fn func(A) R, loop func(out []R, x []A)) *primitive {
	return &primitive{
		bytes: isBytes[R](),
		row:   func(a ...any) (any, error) { return fn(a[0].(A)), nil },
		step: func(out int, in []int) func(*frame) {
			return func(f *frame) { loop(registers[R](f)[out][:f.n], registers[A](f)[in[0]]) }
		},
	}
}

func of2[A, B, R cell](fn func(A, B) R) *primitive {
	return loop2(fn, func(out []R, x []A, y []B) {
		for i := range out {
			out[i] = fn(x[i], y[i])
		}
	})
}

func loop2[A, B, R cell](fn func(A, B) R, loop func(out []R, x []A, y []B)) *primitive {
	return &primitive{
		bytes: isBytes[R](),
		row:   func(a ...any) (any, error) { return fn(a[0].(A), a[1].(B)), nil },
		step: func(out int, in []int) func(*frame) {
			return func(f *frame) { loop(registers[R](f)[out][:f.n], registers[A](f)[in[0]], registers[B](f)[in[1]]) }
		},
	}
}

func of3[A, B, C, R cell](fn func(A, B, C) R) *primitive {
	return loop3(fn, func(out []R, x []A, y []B, z []C) {
		for i := range out {
			out[i] = fn(x[i], y[i], z[i])
		}
	})
}

func loop3[A, B, C, R cell](fn func(A, B, C) R, loop func(out []R, x []A, y []B, z []C)) *primitive {
	return &primitive{
		bytes: isBytes[R](),
		row:   func(a ...any) (any, error) { return fn(a[0].(A), a[1].(B), a[2].(C)), nil },
		step: func(out int, in []int) func(*frame) {
			return func(f *frame) {
				loop(registers[R](f)[out][:f.n], registers[A](f)[in[0]], registers[B](f)[in[1]], registers[C](f)[in[2]])
			}
		},
	}
}

// as notes the operator that the virtual machine has for p.
func (p *primitive) as(operator string) *primitive {
	p.operator = operator
	return p
}

// truth returns a condition that is not missing.
func truth(v bool) float64 { return float64(bit(v)) }

func bit(v bool) uint8 {
	if v {
		return 1
	}
	return 0
}

// whenPresent makes a function of numbers missing where an argument is. Most are so by themselves.
func whenPresent(fn func(x, y float64) float64) func(x, y float64) float64 {
	return func(x, y float64) float64 {
		if x != x || y != y {
			return nan
		}
		return fn(x, y)
	}
}

// measuring makes the primitive of a function from a string to a number.
func measuring(fn func(s []byte) float64) *primitive {
	return of1(func(s []byte) float64 {
		if s == nil {
			return nan
		}
		return fn(s)
	})
}

// relating makes the primitive of a function from two strings to a number.
func relating(fn func(s, t []byte) float64) *primitive {
	return of2(func(s, t []byte) float64 {
		if s == nil || t == nil {
			return nan
		}
		return fn(s, t)
	})
}

// testing2 makes the primitive of a condition over two strings.
func testing2(holds func(s, t []byte) bool) *primitive {
	return relating(func(s, t []byte) float64 { return truth(holds(s, t)) })
}

// changing makes the primitive of a function from a string to a string.
func changing(fn func(s []byte) []byte) *primitive {
	return of1(func(s []byte) []byte {
		if s == nil {
			return nil
		}
		return present(fn(s))
	})
}

// present makes sure that an empty string is not taken for a missing one.
func present(s []byte) []byte {
	if s == nil {
		return []byte{}
	}
	return s
}
