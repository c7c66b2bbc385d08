import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';

/** The directory for documentation screenshots. Set it only to regenerate them. */
const screenshotDirectory = process.env['DRYDOCK_PICTURES'];

export async function saveScreenshot(page: Page, name: string): Promise<void> {
  if (screenshotDirectory === undefined) return;
  mkdirSync(screenshotDirectory, { recursive: true });
  await page.screenshot({ path: join(screenshotDirectory, `${name}.png`) });
}
