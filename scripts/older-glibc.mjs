// Makes a 64-bit ELF library that was linked against glibc 2.38 work with older versions, for example on Debian 12. C23
// compilers use `__isoc23_strtol` and similar functions instead of `strtol`. The only difference is that they also
// accept binary numbers ("0b101"). Format: elf(5), and the Linux Standard Base on symbol versioning.

const newNames = ['__isoc23_strtol', '__isoc23_strtoul', '__isoc23_strtoull', '__isoc23_strtoll'];
const newVersion = 'GLIBC_2.38';
/** The oldest version for each architecture. It contains `strtol`. */
const baseVersions = ['GLIBC_2.2.5', 'GLIBC_2.17'];

/** Changes `library`, a Buffer, in place. */
export function olderGlibc(library) {
  const sections = sectionsOf(library);
  const names = sections.get('.dynstr').offset;
  const nameAt = (offset) => textAt(library, names + offset);

  const symbols = sections.get('.dynsym');
  for (let at = symbols.offset; at < symbols.offset + symbols.size; at += 24) {
    const name = library.readUInt32LE(at);
    // "strtol" is the end of "__isoc23_strtol", so moving the offset is sufficient.
    if (newNames.includes(nameAt(name))) library.writeUInt32LE(name + '__isoc23_'.length, at);
  }

  const needed = [...versionsNeeded(library, sections.get('.gnu.version_r').offset)].map((at) => ({
    at,
    version: nameAt(library.readUInt32LE(at + 8)),
  }));
  const base = needed.find(({ version }) => baseVersions.includes(version));
  for (const { at } of needed.filter(({ version }) => version === newVersion)) {
    library.copy(library, at, base.at, base.at + 4);
    library.copy(library, at + 8, base.at + 8, base.at + 12);
  }
}

/** Yields the offsets of the entries "version V of library L": hash, flags, index, name, distance to the next. */
function* versionsNeeded(library, start) {
  for (let file = start, next = 1; next !== 0; file += next) {
    const count = library.readUInt16LE(file + 2);
    next = library.readUInt32LE(file + 12);
    let at = file + library.readUInt32LE(file + 8);
    for (let index = 0; index < count; index++) {
      yield at;
      at += library.readUInt32LE(at + 12);
    }
  }
}

function sectionsOf(library) {
  const table = Number(library.readBigUInt64LE(40));
  const headers = Array.from({ length: library.readUInt16LE(60) }, (_, index) => {
    const at = table + 64 * index;
    const [offset, size] = [24, 32].map((field) => Number(library.readBigUInt64LE(at + field)));
    return { name: library.readUInt32LE(at), offset, size };
  });
  const names = headers[library.readUInt16LE(62)].offset;
  return new Map(headers.map((header) => [textAt(library, names + header.name), header]));
}

function textAt(bytes, at) {
  return bytes.toString('latin1', at, bytes.indexOf(0, at));
}
