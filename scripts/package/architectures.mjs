// The names of an architecture in the different tools that create packages.

/** By Debian's name: `process.arch` of Node, rpm's name, the prefix of the cross tools, and the emulator. */
export const architectures = {
  amd64: { node: 'x64', rpm: 'x86_64', triplet: 'x86_64-linux-gnu', qemu: 'qemu-x86_64-static' },
  arm64: { node: 'arm64', rpm: 'aarch64', triplet: 'aarch64-linux-gnu', qemu: 'qemu-aarch64-static' },
};

/** Debian's name of the current architecture. */
export function ownArchitecture() {
  return Object.keys(architectures).find((name) => architectures[name].node === process.arch);
}

/** The path of `strip` or a similar program: the system's own for this architecture, otherwise the cross tools'. */
export function binutil(program, architecture) {
  return architecture === ownArchitecture() ? program : `${architectures[architecture].triplet}-${program}`;
}
