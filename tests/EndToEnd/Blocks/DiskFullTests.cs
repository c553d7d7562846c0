using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Blocks;

/// <summary>A full disk stalls a sync with a helpful message and loses no data.</summary>
public sealed class DiskFullTests
{
    /// <summary>21 MB of blocks, more than fits on the small disk.</summary>
    private const int Blocks = 700;

    [Long]
    [Fact]
    public async Task Sync_on_a_full_disk_ends_incomplete_with_advice_and_resumes_once_space_is_free()
    {
        using TempDirectory temp = new();
        await using SmallDisk disk = await SmallDisk.MountAsync(temp["disk"], megabytes: 14);
        string data = Path.Combine(disk.Path, "data");
        string[] tip = (await Opsync.RunAsync(
            "demo-chain", "--rollup", temp["rollup.json"], "--data-dir", temp["source"], "--blocks", $"{Blocks}"))
            .ExpectExit(0).Output.Split(' ');
        await using Server server = await Server.StartAsync("--rollup", temp["rollup.json"], "--data-dir", temp["source"]);
        string[] sync =
        [
            "sync", "--rollup", temp["rollup.json"], "--peer", server.Address,
            "--first", "1", "--last", $"{Blocks}", "--anchor", tip[0],
            "--data-dir", data, "--peer-rate", "5000", "--json",
        ];

        // Start each attempt on an empty disk, because a sync does not start on a full one.
        JsonObject full = await Opsync.RunUntilAsync(
            j => ((string)j["reason"]!).Contains(disk.Path, StringComparison.Ordinal), sync,
            again: () => Directory.Delete(data, recursive: true));

        Assert.Contains(disk.Path, (string?)full["reason"], StringComparison.Ordinal);
        Assert.Contains("full", (string?)full["reason"], StringComparison.OrdinalIgnoreCase);
        long stored = (long)full["stored"]!;
        Assert.InRange(stored, 1, Blocks - 1);
        Opsync.Result counted = await Opsync.RunAsync("blocks", "count", "--data-dir", data, "--json");
        Assert.Equal(stored, (long)counted.ExpectExit(0).Json["blocks"]!);

        await disk.ResizeAsync(megabytes: 200);
        JsonObject roomy = (await Opsync.RunAsync(sync)).ExpectExit(0).Json;
        Assert.Equal(Blocks, (long)roomy["stored"]!);
        (await Opsync.RunAsync("blocks", "verify", "--rollup", temp["rollup.json"], "--data-dir", data, "--anchor", tip[0]))
            .ExpectExit(0);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Service_on_a_full_disk_starts_reports_the_problem_and_resumes_after_pruning()
    {
        const int blocks = 2_200, half = blocks / 2;   // 66 MB
        using TempDirectory temp = new();
        await using SmallDisk disk = await SmallDisk.MountAsync(temp["disk"], megabytes: 64);
        string[] names = ["--rollup", temp["rollup.json"]], source = [.. names, "--data-dir", temp["source"]];
        Opsync.Result made = await Opsync.RunAsync(["demo-chain", .. source, "--blocks", $"{blocks}"]);
        string[] tip = made.ExpectExit(0).Output.Split(' ', ':');
        Opsync.Result shown = await Opsync.RunAsync(["blocks", "show", $"{half}", .. source, "--json"]);
        string middle = (string)shown.ExpectExit(0).Json["hash"]!;
        await using Server server = await Server.StartAsync(source);
        string[] up =
            [.. names, "--data-dir", Path.Combine(disk.Path, "data"), "--peer", server.Address, "--p2p-peer-rate", "5000"];
        string upper;
        await using (Service first = await Service.StartAsync(up))
        {
            string lower = await first.PostRangeAsync(1, half, middle);
            await first.UntilAsync(lower, r => (string?)r["state"] == "complete");

            // The range waits, because less than a fifth of the disk is free.
            await ResizeAsync(disk, freeMegabytes: 7);
            upper = await first.PostRangeAsync(half + 1, blocks, tip[1]);
            await first.UntilAsync(upper, r => $"{r["stall"]?["text"]}".Contains("reserves for new", StringComparison.Ordinal));
            await UntilResponseAsync(first, "/readyz", HttpStatusCode.OK);
        }

        await ResizeAsync(disk, freeMegabytes: 3);

        // The service starts on the full disk so that the operator can diagnose and fix the problem.
        await using Service service = await Service.StartAsync(up);

        await UntilResponseAsync(service, "/readyz", HttpStatusCode.ServiceUnavailable, "opsync blocks prune");
        await UntilResponseAsync(service, "/readyz/reads", HttpStatusCode.OK);
        string[] there = ["--gateway", service.Address];
        await TestTime.UntilAsync(
            () => Opsync.RunAsync(["status", "--wide", .. there]),
            static status => status.ExitCode == 0 && Regex.IsMatch(status.Output, "The disk of .+ is full"));
        (await Opsync.RunAsync(["blocks", "prune", .. there, "--below", $"{half}", "--force"])).ExpectExit(0);
        await UntilResponseAsync(service, "/readyz", HttpStatusCode.OK);
        await disk.ResizeAsync(megabytes: 128);
        JsonNode done = await service.UntilAsync(upper, r => (string?)r["state"] != "running");
        Assert.Equal("complete", (string?)done["state"]);
    }

    /// <summary>
    /// Pruning writes before it frees space. The service's ballast file is usable even when the service is not running.
    /// </summary>
    [Long]
    [Fact]
    public async Task Prune_on_a_full_disk_fails_without_data_loss_and_succeeds_if_a_ballast_file_exists()
    {
        const int blocks = 200, below = 101, mebibyte = 1 << 20;
        using TempDirectory temp = new();
        await using SmallDisk disk = await SmallDisk.MountAsync(temp["disk"], megabytes: 20);
        string data = Path.Combine(disk.Path, "data");
        string[] prune = ["blocks", "prune", "--data-dir", data, "--below", $"{below}", "--yes", "--json"];
        (await Opsync.RunAsync(
            "demo-chain", "--rollup", temp["rollup.json"], "--data-dir", data, "--blocks", $"{blocks}")).ExpectExit(0);

        string other = disk.Fill();
        Assert.Contains("disk is full", (await Opsync.RunAsync(prune)).ExpectExit(1).Error, StringComparison.Ordinal);

        File.Delete(other);
        Opsync.Result count = await Opsync.RunAsync(["blocks", "count", .. prune[2..4], "--json"]);
        Assert.Equal(blocks, (long)count.ExpectExit(0).Json["blocks"]!);
        await File.WriteAllBytesAsync(Path.Combine(data, "ballast"), new byte[mebibyte], TestContext.Current.CancellationToken);
        disk.Fill();
        Assert.Equal(below - 1, (long)(await Opsync.RunAsync(prune)).ExpectExit(0).Json["pruned"]!);
    }

    private static Task ResizeAsync(SmallDisk disk, int freeMegabytes)
    {
        DriveInfo drive = new(disk.Path);
        return disk.ResizeAsync((int)((drive.TotalSize - drive.AvailableFreeSpace) >> 20) + freeMegabytes);
    }

    /// <summary>Waits until a route returns the status code, with a body that contains the text.</summary>
    private static async Task UntilResponseAsync(Service service, string path, HttpStatusCode expected, string text = "")
    {
        await TestTime.UntilAsync(
            async () =>
            {
                CancellationToken stop = TestContext.Current.CancellationToken;
                using HttpResponseMessage response = await service.Http.GetAsync(path, stop);
                return (response.StatusCode, Body: await response.Content.ReadAsStringAsync(stop));
            },
            response => response.StatusCode == expected && response.Body.Contains(text, StringComparison.Ordinal));
    }
}
