using System.Collections.Frozen;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using OpSync.Contracts.Monitoring;

namespace OpSync.Gateway.Dashboard;

/// <summary>The dashboard's files and the runbooks that it links to, embedded in this assembly and loaded once.</summary>
internal static class DashboardAssets
{
    public const string Index = "index.html";

    private static readonly FrozenDictionary<string, string> Types = new Dictionary<string, string>
    {
        [".html"] = "text/html; charset=utf-8",
        [".css"] = "text/css; charset=utf-8",
        [".js"] = "text/javascript; charset=utf-8",
        [".svg"] = "image/svg+xml",
        [".md"] = "text/plain; charset=utf-8",   // browsers download text/markdown instead of showing it
    }.ToFrozenDictionary();

    public static FrozenDictionary<string, DashboardAsset> All { get; } = Read("page/").ToFrozenDictionary();

    /// <summary>The runbook of each incident code, by the name <c>runbook-CODE</c>.</summary>
    public static FrozenDictionary<string, DashboardAsset> Runbooks { get; } = (
        from runbook in Read("runbooks/").Values
        let text = Encoding.UTF8.GetString(runbook.Bytes)
        from condition in Conditions.All
        where text.Contains($"\n- `{condition.Code}`", StringComparison.Ordinal)
        select KeyValuePair.Create($"runbook-{condition.Code}", runbook)).ToFrozenDictionary();

    /// <param name="prefix">Prefix of the resource names, set in the project file.</param>
    private static Dictionary<string, DashboardAsset> Read(string prefix)
    {
        Assembly assembly = typeof(DashboardAssets).Assembly;
        Dictionary<string, DashboardAsset> all = [];
        foreach (string resource in assembly.GetManifestResourceNames())
        {
            if (!resource.StartsWith(prefix, StringComparison.Ordinal)) continue;
            using Stream stream = assembly.GetManifestResourceStream(resource)!;
            byte[] bytes = new byte[stream.Length];
            stream.ReadExactly(bytes);
            string name = resource[prefix.Length..];
            all.Add(name, new DashboardAsset(
                bytes, Types[Path.GetExtension(name)], $"\"{Convert.ToHexStringLower(SHA256.HashData(bytes).AsSpan(0, 16))}\""));
        }

        return all;
    }
}

/// <param name="ContentType">With the charset where there is one.</param>
/// <param name="ETag">Strong and quoted: the same bytes have the same tag in every process.</param>
internal sealed record DashboardAsset(byte[] Bytes, string ContentType, string ETag);
