package feed

import (
	"os"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

func TestMain(m *testing.M) { os.Exit(testsize.Allocating(m)) }
