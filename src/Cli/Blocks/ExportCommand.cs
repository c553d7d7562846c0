using System.Buffers;
using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Codec.Archive;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Devp2p.Eth;
using OpSync.Hosting;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Blocks;

/// <summary><c>opsync export</c>: writes a range of stored blocks to a file.</summary>
internal static class ExportCommand
{
    private const string Own = "opsync";
    private const string Rlp = "rlp";

    public static Command Create()
    {
        Option<string> dataDir = CommonOptions.DataDir();
        Option<string?> network = CommonOptions.Network();
        Option<string?> rollup = CommonOptions.Rollup();
        Option<ulong> first = CommonOptions.Height("--first", "First block, inclusive");
        Option<ulong> last = CommonOptions.Height("--last", "Last block, inclusive");
        Option<string> format = new("--format")
        {
            Description = "File format: opsync (for 'opsync import') or rlp (also for 'geth import')",
            HelpName = "FORMAT",
            DefaultValueFactory = static _ => Own,
        };
        format.AcceptOnlyFromAmong(Own, Rlp);
        Argument<string> file = new("FILE") { Description = NewFile.Help };
        Option<bool> force = new("--force") { Description = "Overwrite the file without confirmation" };
        Command command = new("export", "Write a range of stored blocks to a file.")
        {
            dataDir, network, rollup, first, last, format, force, file,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            ulong from = parsed.GetValue(first);
            ulong to = parsed.GetValue(last);
            if (from > to) throw new UsageException($"--first {from} is above --last {to}.");
            ChainLocation location = ChainLocation.Find(
                parsed.GetValue(dataDir), parsed.GetValue(network), parsed.GetValue(rollup));
            location.CheckHeight("--first", from);
            await using DataDirectory store = location.OpenReader();
            string target = parsed.GetValue(file)!;
            BlockRange range = new(from, to);
            await NewFile.WriteAsync(
                target, parsed.GetValue(force),
                (stream, ct) => parsed.GetValue(format) == Rlp
                    ? WriteRlpAsync(stream, location.Chain, store.Blocks, range, ct)
                    : WriteAsync(stream, location.Chain, store.Blocks, range, ct),
                cancellationToken);
            if (!NewFile.IsStdout(target))
            {
                await Console.Out.WriteLineAsync(
                    $"{Plural.Of(to - from + 1, "block")} written to {target}", CancellationToken.None);
            }
            return ExitCode.Done;
        });
        return command;
    }

    private static async Task WriteAsync(
        Stream stream, ChainSpec chain, IBlockStore store, BlockRange range, CancellationToken cancellationToken)
    {
        byte[] head = new byte[ArchiveHeader.Size];
        new ArchiveHeader(store.ChainId, store.GenesisHash, range.First, range.Last).Write(head);
        await stream.WriteAsync(head, cancellationToken);
        await foreach (StoredBlock block in LinkedBlocks.ReadAsync(chain, store, range, cancellationToken))
        {
            new ArchiveRecord(block.Number, block.Signature is not null, block.Wire.Length).Write(head);
            await stream.WriteAsync(head.AsMemory(0, ArchiveRecord.Size), cancellationToken);
            if (block.Signature is not null) await stream.WriteAsync(block.Signature, cancellationToken);
            await stream.WriteAsync(block.Wire, cancellationToken);
        }
    }

    private static async Task WriteRlpAsync(
        Stream stream, ChainSpec chain, IBlockStore store, BlockRange range, CancellationToken cancellationToken)
    {
        await foreach (StoredBlock block in LinkedBlocks.ReadAsync(chain, store, range, cancellationToken))
            await stream.WriteAsync(ToRlp(chain, block), cancellationToken);
    }

    private static byte[] ToRlp(ChainSpec chain, StoredBlock block)
    {
        Span<byte> header = stackalloc byte[BlockHeaderView.SizeMax];
        int size = HeaderExtractor.Extract(chain, block.Wire.Span, block.Id, header);
        bool isUnpacked = PayloadResponse.TryUnpack(
            block.Wire.Span, chain.VersionAt(block.Timestamp), out ExecutionPayloadView payload, out byte[] ssz);
        byte[] rlp = size > 0 && isUnpacked ? BlockRlp.Write(header[..size], payload) : [];
        if (ssz.Length > 0) ArrayPool<byte>.Shared.Return(ssz);
        return rlp.Length > 0 ? rlp
            : throw new CommandFailedException(
                $"Block {block.Id} is damaged in the store. Run 'opsync blocks verify' to check all blocks.");
    }
}
