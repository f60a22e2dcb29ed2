//go:build !linux

package limit

import (
	"context"
	"errors"
)

// Run returns errors.ErrUnsupported.
func Run(context.Context, Options) (status int, err error) { return 0, errors.ErrUnsupported }

// Join returns a nil Worker.
func Join(ctx context.Context) (context.Context, *Worker) { return ctx, nil }
