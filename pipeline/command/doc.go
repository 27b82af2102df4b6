// Package command holds the logic of the commands that need the other folders, with one package for each: plan,
// initspec (`aggrun init`), eval, spectest (`aggrun test`), audit, explain and reset. Only reset deletes anything.
// Package published finds the stored results for audit and explain.
//
// The flags and the output of a command are in cmd/aggrun, which cannot import these packages. It calls them through
// pipeline/kafka/commands.go, with the options and reports that internal/commandapi defines.
package command
