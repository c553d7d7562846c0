using System.Collections.Frozen;
using System.Reflection;
using System.Security.Cryptography;

namespace OpSync.Gateway.Dashboard;

/// <summary>The dashboard's files, embedded in this assembly and loaded once.</summary>
internal static class DashboardAssets
{
    /// <summary>Prefix of the resource names, set in the project file.</summary>
    private const string Prefix = "page/";

    public const string Index = "index.html";

    private static readonly FrozenDictionary<string, string> Types = new Dictionary<string, string>
    {
        [".html"] = "text/html; charset=utf-8",
        [".css"] = "text/css; charset=utf-8",
        [".js"] = "text/javascript; charset=utf-8",
        [".svg"] = "image/svg+xml",
    }.ToFrozenDictionary();

    public static FrozenDictionary<string, DashboardAsset> All { get; } = Read();

    private static FrozenDictionary<string, DashboardAsset> Read()
    {
        Assembly assembly = typeof(DashboardAssets).Assembly;
        Dictionary<string, DashboardAsset> all = [];
        foreach (string resource in assembly.GetManifestResourceNames())
        {
            if (!resource.StartsWith(Prefix, StringComparison.Ordinal)) continue;
            using Stream stream = assembly.GetManifestResourceStream(resource)!;
            byte[] bytes = new byte[stream.Length];
            stream.ReadExactly(bytes);
            string name = resource[Prefix.Length..];
            all.Add(name, new DashboardAsset(
                bytes, Types[Path.GetExtension(name)], $"\"{Convert.ToHexStringLower(SHA256.HashData(bytes).AsSpan(0, 16))}\""));
        }

        return all.ToFrozenDictionary();
    }
}

/// <param name="ContentType">With the charset where there is one.</param>
/// <param name="ETag">Strong and quoted: the same bytes have the same tag in every process.</param>
internal sealed record DashboardAsset(byte[] Bytes, string ContentType, string ETag);
