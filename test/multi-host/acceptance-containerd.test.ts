import { testAcceptance } from './acceptance.ts';

testAcceptance('containerd');
