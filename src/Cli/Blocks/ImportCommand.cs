using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Codec.Primitives;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Blocks;

/// <summary><c>opsync import</c>: verifies a file of blocks and stores them.</summary>
internal static class ImportCommand
{
    private const int GroupBlocks = 256;

    public static Command Create()
    {
        Option<string> dataDir = CommonOptions.DataDir();
        Option<string?> network = CommonOptions.Network();
        Option<string?> rollup = CommonOptions.Rollup();
        Option<string?> anchor = CommonOptions.Anchor(
            "Trusted block in the file; if omitted, the file must link to a stored trusted block");
        Argument<string> file = new("FILE")
        {
            Description = "File exported by 'opsync export' or 'geth export'; plain or gzip; - for stdin",
        };
        Command command = new("import", "Verify a whole block file, then store its blocks.")
        {
            dataDir, network, rollup, anchor, file,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            BlockId? trusted = parsed.GetValue(anchor) is { } text ? ValueParser.Block("--anchor", text) : null;

            // Read the file twice: the anchor is at its end, and only blocks that link to the anchor are stored.
            ChainLocation location =
                ChainLocation.Find(parsed.GetValue(dataDir), parsed.GetValue(network), parsed.GetValue(rollup));
            using BlockFile blocks =
                await BlockFile.OpenAsync(parsed.GetValue(file)!, location.Chain, location.Directory, cancellationToken);
            BlockReader reader = blocks.Read();
            StoredBlock top = Check(reader, trusted, cancellationToken);
            await using DataDirectory store = location.OpenWriter();
            TrustRank rank = await RankAsync(store.Blocks, top, trusted, cancellationToken);
            ulong last = trusted?.Number ?? top.Number;
            (long inserted, long conflicts) = await StoreAsync(blocks.Read(), store.Blocks, rank, last, cancellationToken);
            await Console.Out.WriteLineAsync(
                $"{inserted} new blocks stored up to height {last}, trust {rank}", CancellationToken.None);
            if (top.Number > last)
                Terminal.WriteError($"Blocks {last + 1}..{top.Number} were skipped: an anchor cannot verify blocks above it.");
            if (reader.IsTruncated) Terminal.WriteError($"The file is truncated: its last complete block is {top.Id}.");
            if (conflicts == 0) return reader.IsTruncated && trusted is null ? ExitCode.Incomplete : ExitCode.Done;
            Terminal.WriteError($"{conflicts} heights were skipped: a different block of equal or higher trust is stored.");
            return ExitCode.Failed;
        });
        return command;
    }

    /// <summary>Reads and verifies the entire file.</summary>
    /// <returns>The last block.</returns>
    private static StoredBlock Check(BlockReader reader, BlockId? trusted, CancellationToken cancellationToken)
    {
        BlockId? atAnchor = null;
        StoredBlock? top = null;
        while (reader.Read() is { } block)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (block.Number == trusted?.Number) atAnchor = block.Id;
            top = block;
        }

        if (top is null) throw new CommandFailedException("The file contains no complete block.");
        if (trusted is not { } anchor || atAnchor == anchor) return top;
        if (atAnchor is { } other)
        {
            throw new CommandFailedException(
                $"Anchor mismatch at height {anchor.Number}: the anchor is {anchor.Hash}, the file has {other.Hash}. "
                + "Nothing was stored.");
        }

        throw new CommandFailedException(reader.IsTruncated
            ? $"The file is truncated before the anchor's height {anchor.Number}: its last complete block is {top.Id}. "
                + $"If you trust that block, use --anchor {top.Id} to import up to it."
            : $"The anchor's height {anchor.Number} is not in the file: its last block is {top.Id}.");
    }

    /// <summary>
    /// Returns the trust rank for the imported blocks. Trust propagates from child to parent, so a trusted block below the file's
    /// range does not verify it.
    /// </summary>
    private static async Task<TrustRank> RankAsync(
        IBlockStore store, StoredBlock top, BlockId? trusted, CancellationToken cancellationToken)
    {
        if (trusted is not null) return TrustRank.Configured;
        if (await store.GetCanonicalAsync(top.Number, cancellationToken) is { } same
            && same.Hash == top.Hash && same.Rank >= TrustRank.Signed)
        {
            return same.Rank;
        }

        if (await store.GetAsync(top.Number + 1, TrustRank.Signed, cancellationToken) is { } child
            && child.ParentHash == top.Hash)
        {
            return (await store.GetCanonicalAsync(child.Number, cancellationToken))!.Value.Rank;
        }

        throw new CommandFailedException(
            $"Cannot verify the file's last block {top.Id}: neither it nor its child is stored as a trusted block. "
            + "Specify --anchor NUMBER:HASH.");
    }

    private static async Task<(long Inserted, long Conflicts)> StoreAsync(
        BlockReader reader, IBlockStore store, TrustRank rank, ulong last, CancellationToken cancellationToken)
    {
        List<AppendItem> group = new(GroupBlocks);
        long inserted = 0;
        long conflicts = 0;
        BlockId? first = null;
        BlockId? top = null;
        while (reader.Read() is { } block && block.Number <= last)
        {
            first = first ?? block.Id;
            top = block.Id;
            group.Add(new AppendItem(block, rank));
            if (group.Count == GroupBlocks) await FlushAsync();
        }

        if (group.Count > 0) await FlushAsync();
        if (conflicts > 0 && await ImportedBlocks.SettleAsync(store, new Anchor(top!.Value, rank), first!.Value.Number))
            conflicts = 0;
        return (inserted, conflicts);

        async Task FlushAsync()
        {
            foreach (AppendResult result in await store.AppendAsync(group, cancellationToken))
            {
                if (result.Inserted) inserted++;
                if (result.Conflict is not null) conflicts++;
            }

            group.Clear();
        }
    }
}
