instances: 3
static: { /assets: public }
