using System.Diagnostics;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Rlp;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Blocks;

/// <summary>
/// Block export and import through symlinks, pipes and compressed files, and in the execution clients' RLP format.
/// </summary>
[Long]
[InProcess]
public sealed class BlockFileTests(SharedChains chains) : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Anchor => chains.MainnetBlocks.Anchor;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Export_to_a_symlink_keeps_the_link_and_writes_its_target()
    {
        Directory.CreateDirectory(_temp["large disk"]);
        string link = _temp["link"];
        File.CreateSymbolicLink(link, _temp["large disk/blocks"]);

        await ExportAsync(link);
        await ExportAsync(link, "--force");

        Assert.NotNull(new FileInfo(link).LinkTarget);
        Assert.Equal([_temp["large disk/blocks"]], Directory.GetFiles(_temp["large disk"]));
        Assert.Equal(await File.ReadAllBytesAsync(chains.MainnetArchive, Token), await File.ReadAllBytesAsync(link, Token));
    }

    [Fact]
    public async Task Export_does_not_overwrite_another_programs_partial_file()
    {
        await File.WriteAllTextAsync(_temp["blocks.partial"], "mine", Token);
        await ExportAsync(_temp["blocks"]);
        Assert.Equal("mine", await File.ReadAllTextAsync(_temp["blocks.partial"], Token));
    }

    [Fact]
    public async Task Export_and_import_work_with_a_named_pipe()
    {
        string pipe = _temp["pipe"];
        await Process.RunAsync("mkfifo", [pipe], cancellationToken: Token);

        Task<byte[]> reading = Task.Run(() => File.ReadAllBytes(pipe), Token);
        await ExportAsync(pipe);
        byte[] read = await reading.WaitAsync(TestTime.Max, Token);
        Task writing =
            Task.Run(() => { using FileStream end = new(pipe, FileMode.Open, FileAccess.Write); end.Write(read); }, Token);
        (await ImportAsync(pipe, Anchor)).ExpectExit(0);
        await writing;

        Assert.Equal(await File.ReadAllBytesAsync(chains.MainnetArchive, Token), read);
        Assert.DoesNotContain(Directory.GetFiles(_temp["new"]), f => f.EndsWith(".partial", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("blocks.opsync.gz", "opsync", 0x1f)]
    [InlineData("blocks.rlp", "rlp", 0xf9)]
    [InlineData("blocks.rlp.gz", "rlp", 0x1f)]
    public async Task Export_and_import_round_trip_in_every_format(string name, string format, int firstByte)
    {
        await ExportAsync(_temp[name], "--format", format);
        (await ImportAsync(_temp[name], Anchor)).ExpectExit(0);
        (await Opsync.RunAsync(["export", _temp["again"], .. Range, "--data-dir", _temp["new"]])).ExpectExit(0);

        Assert.InRange((await File.ReadAllBytesAsync(_temp[name], Token))[0], firstByte, firstByte == 0xf9 ? 0xfa : firstByte);
        Assert.Equal(
            await File.ReadAllBytesAsync(chains.MainnetArchive, Token), await File.ReadAllBytesAsync(_temp["again"], Token));
    }

    [Theory]
    [InlineData("opsync")]
    [InlineData("rlp")]
    public async Task Truncated_file_is_imported_when_the_anchor_is_its_last_complete_block(string format)
    {
        await ExportAsync(_temp["whole"], "--format", format);
        await File.WriteAllBytesAsync(_temp["cut"], (await File.ReadAllBytesAsync(_temp["whole"], Token))[..^100], Token);

        string below = RealBlocks.Load("op-mainnet", 109279674, 109279678).Anchor;
        Opsync.Result refused = (await ImportAsync(_temp["cut"], Anchor)).ExpectExit(1);
        Opsync.Result taken = (await ImportAsync(_temp["cut"], below)).ExpectExit(0);

        Assert.Contains($"--anchor {below}", refused.Error, StringComparison.Ordinal);
        Assert.Contains("5 new blocks stored", taken.Output, StringComparison.Ordinal);
        Assert.Contains($"is truncated: its last complete block is {below}", taken.Error, StringComparison.Ordinal);
    }

    /// <summary>
    /// geth starts with the genesis block and concatenates the blocks: header, transactions, ommers and, from Canyon on,
    /// withdrawals (go-ethereum, core/types/block.go).
    /// </summary>
    [Fact]
    public async Task Full_chain_in_geth_format_is_imported_and_exported_unchanged()
    {
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(DevnetBlocks.Rollup, Token), out ChainSpec? chain, out _));
        using MemoryStream file = new();
        for (int number = 0; number <= DevnetBlocks.Last; number++)
        {
            using JsonDocument json = JsonDocument.Parse(DevnetBlocks.Find($"0x{number:x}")!);
            byte[] block = WriteBlock(json.RootElement, chain);
            string size = json.RootElement.GetProperty("size").GetString()!;
            Assert.Equal($"0x{block.Length:x}", size);
            file.Write(block);
        }

        await File.WriteAllBytesAsync(_temp["geth.rlp"], file.ToArray(), Token);
        string[] store = ["--rollup", DevnetBlocks.Rollup, "--data-dir", _temp["new"]];
        Opsync.Result taken =
            (await Opsync.RunAsync(["import", _temp["geth.rlp"], "--anchor", DevnetBlocks.Anchor, .. store])).ExpectExit(0);
        Assert.Contains($"{DevnetBlocks.Last + 1} new blocks stored", taken.Output, StringComparison.Ordinal);
        string[] all = ["--format", "rlp", "--first", "0", "--last", $"{DevnetBlocks.Last}"];
        (await Opsync.RunAsync(["export", _temp["again.rlp"], .. all, .. store])).ExpectExit(0);
        Assert.Equal(file.ToArray(), await File.ReadAllBytesAsync(_temp["again.rlp"], Token));
    }

    /// <summary>Ethereum's Amsterdam upgrade adds two fields to a header.</summary>
    [Fact]
    public async Task Import_of_a_block_with_extra_header_fields_fails_as_an_unsupported_hardfork()
    {
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(DevnetBlocks.Rollup, Token), out ChainSpec? chain, out _));
        using JsonDocument json = JsonDocument.Parse(DevnetBlocks.Find("0x1")!);
        byte[] header = new byte[BlockHeaderView.SizeMax];
        RlpReader reader = new(header.AsSpan(0, BlockHeaderJson.Read(json.RootElement, chain, header)));
        Assert.True(reader.TryReadList(out RlpReader fields));
        List<byte> items = [.. fields.Rest];
        int count = 0;
        while (fields.TryReadString(out _)) count++;
        items.AddRange(Enumerable.Repeat((byte)0x80, 23 - count));
        byte[] block = Wrap([.. Wrap([.. items], isList: true), 0xc0, 0xc0, 0xc0], isList: true);
        await File.WriteAllBytesAsync(_temp["later.rlp"], block, Token);

        Opsync.Result refused = await Opsync.RunAsync(
            "import", _temp["later.rlp"], "--anchor", DevnetBlocks.Anchor, "--rollup", DevnetBlocks.Rollup,
            "--data-dir", _temp["new"]);
        Assert.Contains("belongs to an unsupported hardfork", refused.ExpectExit(1).Error, StringComparison.Ordinal);
    }

    /// <summary>A followed chain is stored only above its genesis block.</summary>
    [Full(Part.Program)]
    [Fact]
    public async Task Export_without_the_genesis_block_suggests_a_working_command_to_fetch_it()
    {
        await using RpcEndpoint provider = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        await using Service service = await Service.StartAsync(
            "--rollup", DevnetBlocks.Rollup, "--endpoint", $"{provider.Url}", "--data-dir", _temp["new"]);
        string[] export = ["export", _temp["genesis"], "--first", "0", "--last", "0", "--data-dir", _temp["new"]];
        string error = (await Opsync.RunAsync(export)).ExpectExit(1).Error;
        string command = error.Split('\'')[1].Replace("URL", service.Address, StringComparison.Ordinal);

        (await Opsync.RunAsync(command.Split(' ')[1..])).ExpectExit(0);
        (await Opsync.RunAsync(export)).ExpectExit(0);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Export_can_be_piped_into_import_by_a_shell()
    {
        await chains.MainnetAsync();
        string opsync = $"dotnet exec '{Path.Combine(AppContext.BaseDirectory, "opsync.dll")}'";
        string command = $"{opsync} export - {string.Join(' ', Range)} --data-dir '{await SourceAsync()}' | gzip"
            + $" | {opsync} import - --network op-mainnet --anchor {Anchor} --data-dir '{_temp["new"]}'";
        ProcessTextOutput shell = await Process.RunAndCaptureTextAsync("bash", ["-o", "pipefail", "-c", command], Token);

        Assert.Contains("6 new blocks stored", shell.StandardOutput, StringComparison.Ordinal);
        Assert.Equal(0, shell.ExitStatus.ExitCode);
    }

    /// <summary>RLP-encodes a block from op-geth's JSON.</summary>
    private static byte[] WriteBlock(JsonElement json, ChainSpec chain)
    {
        byte[] header = new byte[BlockHeaderView.SizeMax];
        header = header[..BlockHeaderJson.Read(json, chain, header)];
        Assert.Equal(json.GetProperty("hash").GetString(), Keccak256.Hash(header).ToString());
        List<byte> transactions = [];
        foreach (JsonElement transaction in json.GetProperty("transactions").EnumerateArray())
        {
            Assert.Null(TransactionJson.Read(transaction, out byte[] bytes));
            transactions.AddRange(bytes[0] >= 0xc0 ? bytes : Wrap(bytes, isList: false));
        }

        byte[] empty = [0xc0];
        byte[] withdrawals = json.TryGetProperty("withdrawals", out _) ? empty : [];
        return Wrap([.. header, .. Wrap([.. transactions], isList: true), .. empty, .. withdrawals], isList: true);
    }

    private static byte[] Wrap(byte[] content, bool isList)
    {
        byte[] target = new byte[RlpWriter.HeaderSizeMax + content.Length];
        RlpWriter writer = new(target);
        if (isList) writer.WriteListHeader(content.Length);
        if (isList) writer.WriteRaw(content);
        else writer.WriteString(content);
        return target[..writer.Written];
    }

    private static string[] Range => ["--first", "109279674", "--last", "109279679"];

    private async Task<string> SourceAsync() => (await chains.MainnetAsync()).DataDir;

    private async Task ExportAsync(string file, params string[] more) =>
        (await Opsync.RunAsync(["export", file, .. Range, "--data-dir", await SourceAsync(), .. more])).ExpectExit(0);

    private Task<Opsync.Result> ImportAsync(string file, string anchor) =>
        Opsync.RunAsync("import", file, "--network", "op-mainnet", "--anchor", anchor, "--data-dir", _temp["new"]);
}
