// Package offline is the folder of the packages that run plans without a broker, with the decoders, the
// engine and the encoders of production.
//
// rig feeds records to plans, at once or on a virtual clock. producer writes plain data as records of a
// topic's format. spectest is aggrun test, and eval is aggrun eval.
package offline
