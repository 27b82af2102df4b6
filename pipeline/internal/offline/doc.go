// Package offline has no code of its own. Its folder holds the packages that run plans without a broker. They use the
// same decoders, engine and encoders as a worker, so that they compute the same results. Begin with rig.
//
//   - rig feeds records to plans, either all at once or on a virtual clock.
//   - producer encodes plain data as records in the format of a topic.
//   - spectest implements `aggrun test`.
//   - eval implements `aggrun eval`.
package offline
