// Package core holds the logic of aggregation, in packages that are pure: they use no clock, goroutine, lock, I/O or
// log. Time is passed in as an argument, and effects are returned as data, so the simulator can run the production code
// through millions of crashes. TestPurity in the root of the module checks this for every package in the folder. Begin
// with engine.
//
//   - planner compiles a spec to a plan.
//   - expression implements the expression language and its scalar functions.
//   - engine runs a plan. It takes batches of rows, and returns commits with the results of closed windows.
//   - windows holds the open windows and computes their results. Its subpackages add session windows, spans and the
//     series state, or carry.
//   - checkpoint defines the metadata that is committed with each offset, and where reading resumes after it.
//   - state defines the records of the state topic.
//   - shape matches the accumulators in a snapshot with those of a changed spec.
//   - assign decides which member of the consumer group gets which shards.
//   - join finds the rows of lookup tables.
//   - warned keeps the ranges of event time whose results carry a warning.
//   - unique finds duplicate rows.
//   - stages gives a pipeline that reads another one's results its watermark, from that pipeline's commits.
//   - decision says whether a backfill or a revision run writes a result, keeps the stored one, or withdraws it.
//   - conversions finds the values that number, duration and epoch cannot read, and the integers that number rounds.
//   - serieschecks watches counters and gauges for signs that a spec does not fit the devices that send them.
//   - fromsql translates expressions that were typed as SQL, for the planner's error messages.
//   - stream defines the types that the other packages exchange.
//   - timestring parses times.
//   - textparts takes lines of text apart, and regex matches regular expressions in them.
package core
