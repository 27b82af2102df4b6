package problems

// LossLevel says how much it matters that some rows are missing from the results.
type LossLevel int

// The levels of a loss, in ascending order.
const (
	NormalLoss LossLevel = iota // a few late rows, which are logged but raise no alarm
	SmallLoss                   // less than a tenth of the recent rows
	LargeLoss                   // at least a tenth, but only a few rows
	GraveLoss                   // so many that the results are wrong rather than incomplete
)

// JudgeLoss rates the rows that were lost for one reason. total counts them since the loss began, and share is the
// fraction of all recently read rows that the recent ones make up.
func JudgeLoss(total, recent int64, share float64, areLate bool) LossLevel {
	const fewRows = 10
	switch {
	case areLate && (share < 0.01 || total < fewRows):
		return NormalLoss
	case share < 0.1:
		return SmallLoss
	case recent < fewRows:
		return LargeLoss
	}
	return GraveLoss
}
