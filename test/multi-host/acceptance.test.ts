import { testAcceptance } from './acceptance.ts';

testAcceptance('OCI');
