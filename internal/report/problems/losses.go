package problems

// LossLevel says how much it matters that some rows are missing from the results.
type LossLevel int

// The levels of a loss, in ascending order.
const (
	SmallLoss LossLevel = iota // less than a tenth of the recent rows
	LargeLoss                  // at least a tenth, but only a few rows
	GraveLoss                  // so many that the results are wrong rather than incomplete
)

// JudgeLoss rates the rows that were recently lost for one reason. share is their fraction of all recently read rows.
func JudgeLoss(recent int64, share float64) LossLevel {
	const fewRows = 10
	switch {
	case share < 0.1:
		return SmallLoss
	case recent < fewRows:
		return LargeLoss
	}
	return GraveLoss
}
