using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Releases;

/// <summary>The .NET runtime that "dotnet publish" puts into the single-file program.</summary>
public sealed class RuntimeVersionTests
{
    [Fact]
    public async Task Runtime_is_not_older_than_any_package_that_is_released_with_it()
    {
        JsonNode items = await EvaluateAsync();
        Version[] runtimes = [.. RuntimesOf(items)];
        Version newest = Manifest.Items(items["PackageVersion"])
            .Where(static p => $"{p["Identity"]}".Split('.') is ["System", ..] or ["Microsoft", "Extensions" or "AspNetCore", ..])
            .Select(static p => Version.Parse($"{p["Version"]}".Split('-')[0]))
            .Where(static v => v.Major == Environment.Version.Major && v.Minor == 0).Max()!;

        Assert.Equal(2, runtimes.Length);
        Assert.All(runtimes, runtime => Assert.True(runtime >= newest, $"The runtime {runtime} is older than {newest}."));
    }

    [Fact]
    public async Task Newer_runtime_of_the_SDK_is_kept() => Assert.Equal(
        [new Version(11, 0, 99)], RuntimesOf(await EvaluateAsync("-p:BundledNETCoreAppPackageVersion=11.0.99")).Distinct());

    private static IEnumerable<Version> RuntimesOf(JsonNode items) =>
        from pack in Manifest.Items(items["PackageDownload"])
        where $"{pack["Identity"]}".Contains(".App.Runtime.", StringComparison.Ordinal)
        select Version.Parse($"{pack["Version"]}".Trim('[', ']'));

    /// <summary>Returns the items with which a publish would restore its packages, without downloading them.</summary>
    private static async Task<JsonNode> EvaluateAsync(params string[] more)
    {
        string[] arguments =
        [
            "msbuild", RepositoryRoot.Combine("src", "Cli"), "-p:_IsPublishing=true", "-p:RuntimeIdentifier=linux-x64",
            "-t:CollectPackageDownloads", "-getItem:PackageDownload,PackageVersion", "-nodeReuse:false", .. more,
        ];
        ProcessTextOutput run = await Process.RunAndCaptureTextAsync("dotnet", arguments);
        Assert.True(run.ExitStatus.ExitCode == 0, run.StandardOutput + run.StandardError);
        return JsonNode.Parse(run.StandardOutput)!["Items"]!;
    }
}
