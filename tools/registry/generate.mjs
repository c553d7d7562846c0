// Updates the built-in chains and signers from a checkout of github.com/ethereum-optimism/superchain-registry.
// usage: node tools/registry/generate.mjs CHECKOUT src/Codec/OpStack/SuperchainRegistry.txt
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse } from 'smol-toml';

// The groups whose chains are built in; the registry's devnets are too short-lived. The values are the addresses of the
// ProtocolVersions contracts. The registry no longer has them, but the rollup configs of older consensus clients do.
const SUPERCHAINS = {
  mainnet: '0x8062abc286f5e7d9428a0ccb9abd71e50d93b935',
  sepolia: '0x79add5713b383daa0a138d3c4780c7a1804a8090',
};

const readToml = (path) => parse(readFileSync(path, 'utf8'));

const hex = (value, bytes) => BigInt(value ?? 0).toString(16).padStart(2 * bytes, '0');

/** Returns the registry's commit. Local changes are refused, because that commit would not describe the data. */
function readCommit(checkout) {
  const git = (...args) => execFileSync('git', ['-C', checkout, ...args], { encoding: 'utf8' }).trim();
  const changes = git('status', '--porcelain', '--', 'superchain');
  if (changes) throw new Error(`${checkout} has uncommitted changes. Commit or remove them:\n${changes}`);
  return git('rev-parse', 'HEAD');
}

function toSystemConfig(config) {
  return {
    batcherAddr: config.batcherAddress.toLowerCase(),
    overhead: config.overhead,
    scalar: config.scalar,
    gasLimit: config.gasLimit,
    eip1559Params: `0x${hex(0, 8)}`,
    operatorFeeParams: `0x${hex(config.operatorFeeScalar, 24)}${hex(config.operatorFeeConstant, 8)}`,
    minBaseFee: config.minBaseFee ?? 0,
    daFootprintGasScalar: config.daFootprintGasScalar ?? 0,
  };
}

/** Returns what optimism_rollupConfig returns for a chain (op-node/superchain/superchain.go). */
function toRollupConfig(chain, l1ChainId, protocolVersions) {
  const { genesis, addresses, optimism, alt_da: altDa } = chain;
  return {
    genesis: {
      l1: { hash: genesis.l1.hash, number: genesis.l1.number },
      l2: { hash: genesis.l2.hash, number: genesis.l2.number },
      l2_time: genesis.l2_time,
      system_config: toSystemConfig(genesis.system_config),
    },
    block_time: chain.block_time,
    max_sequencer_drift: chain.max_sequencer_drift,
    seq_window_size: chain.seq_window_size,
    channel_timeout: 300,
    l1_chain_id: l1ChainId,
    l2_chain_id: chain.chain_id,
    regolith_time: 0,
    ...chain.hardforks, // each chain's file already includes the times that it inherits
    batch_inbox_address: chain.batch_inbox_addr.toLowerCase(),
    deposit_contract_address: addresses.OptimismPortalProxy.toLowerCase(),
    l1_system_config_address: addresses.SystemConfigProxy.toLowerCase(),
    protocol_versions_address: protocolVersions,
    chain_op_config: {
      eip1559Elasticity: optimism.eip1559_elasticity,
      eip1559Denominator: optimism.eip1559_denominator,
      eip1559DenominatorCanyon: optimism.eip1559_denominator_canyon,
    },
    alt_da: altDa && { ...altDa, da_challenge_contract_address: altDa.da_challenge_contract_address?.toLowerCase() },
  };
}

/** Returns the registry's chains by op-node's network name. */
function readRegistry(checkout) {
  const addresses = JSON.parse(readFileSync(join(checkout, 'superchain/extra/addresses/addresses.json'), 'utf8'));
  const chains = new Map();
  for (const [superchain, protocolVersions] of Object.entries(SUPERCHAINS)) {
    const folder = join(checkout, 'superchain/configs', superchain);
    const l1ChainId = readToml(join(folder, 'superchain.toml')).l1.chain_id;
    for (const file of readdirSync(folder).filter((f) => f.endsWith('.toml') && f !== 'superchain.toml')) {
      const name = `${basename(file, '.toml')}-${superchain}`;
      const chain = readToml(join(folder, file));
      const signer = addresses[chain.chain_id]?.UnsafeBlockSigner;
      if (!signer) throw new Error(`${name} has no UnsafeBlockSigner in addresses.json. Use a commit that has one.`);
      chains.set(name, { signer, ...toRollupConfig(chain, l1ChainId, protocolVersions) });
    }
  }
  return chains;
}

function readPrevious(output) {
  const lines = readFileSync(output, 'utf8').split('\n').filter((line) => line && !line.startsWith('#'));
  return new Map(lines.map((line) => [line.split(' ', 1)[0], JSON.parse(line.slice(line.indexOf(' ')))]));
}

/** Lists what the changelog may need to mention. */
function reportChanges(name, before, after) {
  if (!before) return console.log(`${name}: new`);
  const keys = Object.keys({ ...before, ...after });
  const changed = keys.filter((key) => JSON.stringify(before[key]) !== JSON.stringify(after[key]));
  if (changed.length > 0) console.log(`${name}: ${changed.join(', ')}`);
}

function generate(checkout, output) {
  const commit = readCommit(checkout);
  const chains = readRegistry(checkout);
  const previous = readPrevious(output);

  // Users have configurations and stored data for a chain that has left the registry, so its last entry stays.
  for (const [name, chain] of previous) chains.getOrInsert(name, { removed: true, ...chain });

  const lines = [
    '# Generated by tools/registry/generate.mjs. Do not edit: additions and overrides belong in SuperchainAdditions.txt.',
    `# Source: github.com/ethereum-optimism/superchain-registry at ${commit}, MIT License, Copyright (c) 2023 Optimism.`,
    '# Each line is NAME JSON: a rollup config, its "signer", and "removed" if the entry is from an earlier commit.',
  ];
  for (const name of [...chains.keys()].sort()) {
    reportChanges(name, previous.get(name), chains.get(name));
    lines.push(`${name} ${JSON.stringify(chains.get(name))}`);
  }
  writeFileSync(output, `${lines.join('\n')}\n`);
}

if (process.argv.length === 4) {
  generate(process.argv[2], process.argv[3]);
} else {
  console.error('usage: node tools/registry/generate.mjs CHECKOUT src/Codec/OpStack/SuperchainRegistry.txt');
  process.exitCode = 2;
}
