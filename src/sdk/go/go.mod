module confman.invalid/confman

go 1.27
