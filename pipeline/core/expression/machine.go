package expression

import (
	"fmt"
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/compiler"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/vm"
)

// machine is an expression as a program of expr's virtual machine. The program is
// built from our terms, so expr's own integers, nil and optimizer cannot change the
// result.
type machine struct {
	program   *vm.Program
	variables []variable
}

// variable is a read or a constant in the program's environment.
type variable struct {
	name     string
	constant any
	isStamp  bool
	binding
}

// newMachine declares each term that several others read with let, so that it is computed once.
func newMachine(root *term, bind func(*term) binding) *machine {
	m, config := &machine{}, conf.New(map[string]any{})
	terms, uses := root.sequence()
	nodes := map[*term]ast.Node{}
	var shared []*ast.VariableDeclaratorNode
	for i, t := range terms {
		name := fmt.Sprintf("term%d", i)
		switch nodes[t] = (&ast.IdentifierNode{Value: name}); {
		case t.constant != nil:
			m.variables = append(m.variables, variable{name: name, constant: t.constant})
		case t == stamps:
			m.variables = append(m.variables, variable{name: name, isStamp: true})
		case t.fn == nil:
			m.variables = append(m.variables, variable{name: name, binding: bind(t)})
		case uses[t] > 1:
			shared = append(shared, &ast.VariableDeclaratorNode{Name: name, Value: t.node("of"+name, nodes, config)})
		default:
			nodes[t] = t.node("of"+name, nodes, config)
		}
	}
	body := nodes[root]
	for _, let := range slices.Backward(shared) {
		let.Expr, body = body, let
	}
	var err error
	if m.program, err = compiler.Compile(&parser.Tree{Node: body}, config); err != nil {
		panic(fmt.Sprintf("expression: expr refuses what passed our checks: %v", err))
	}
	return m
}

// node returns the node of a primitive: expr's own operator, or a call of a function of that name.
func (t *term) node(name string, nodes map[*term]ast.Node, config *conf.Config) ast.Node {
	args := make([]ast.Node, len(t.args))
	for i, a := range t.args {
		args[i] = nodes[a]
	}
	switch t.fn.operator {
	case "":
		config.Functions[name] = &builtin.Function{Name: name, Func: t.fn.row}
		return &ast.CallNode{Callee: &ast.IdentifierNode{Value: name}, Arguments: args}
	case "?":
		isTrue := &ast.BinaryNode{Operator: "==", Left: args[0], Right: &ast.FloatNode{Value: 1}}
		return &ast.ConditionalNode{Cond: isTrue, Exp1: args[1], Exp2: args[2]}
	}
	return &ast.BinaryNode{Operator: t.fn.operator, Left: args[0], Right: args[1]}
}

// runner holds the state of a machine for one evaluator.
type runner struct {
	*machine
	vm  vm.VM
	env map[string]any
}

// run fills out with the values of all rows, one by one.
func run[T cell](r *runner, in *Input, out []T) {
	for row := range out {
		for _, v := range r.variables {
			r.env[v.name] = v.value(in, row)
		}
		result, err := r.vm.Run(r.program, r.env)
		if err != nil {
			panic(fmt.Sprintf("expression: the virtual machine fails on what passed our checks: %v", err))
		}
		out[row] = result.(T)
	}
}

func (v *variable) value(in *Input, row int) any {
	switch {
	case v.constant != nil:
		return v.constant
	case v.isStamp:
		return stampAt(in.Stamps, row)
	case v.slot < 0 && v.bytes:
		return []byte(nil)
	case v.slot < 0:
		return nan
	case v.bytes:
		return in.Texts[v.slot][row]
	}
	return in.Numbers[v.slot][row]
}
