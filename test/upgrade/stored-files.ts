import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

const attemptsMax = 5;

/** Returns the files below `directory` that contain `text`. */
export function filesContaining(directory: string, text: string): string[] {
  for (let attempt = 1; ; attempt++) {
    try {
      return readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => {
        const path = join(directory, name);
        return (
          statSync(path, { throwIfNoEntry: false })?.isFile() === true && readFileSync(path).includes(text)
        );
      });
    } catch (error) {
      // A running store may have renamed the file, so it cannot be skipped.
      if (error.code !== 'ENOENT' || attempt === attemptsMax) throw error;
    }
  }
}
