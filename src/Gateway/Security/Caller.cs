using System.Net;
using System.Net.Sockets;
using System.Security.Claims;
using Microsoft.AspNetCore.Http;

namespace OpSync.Gateway.Security;

/// <summary>
/// Identifies a caller for limits, by its token's name or else by IP address. Addresses are hashed into a fixed number of
/// buckets, so that an address flood cannot grow any table. Addresses that collide share their limits.
/// </summary>
/// <param name="Bucket">The bucket: below <see cref="BucketsMax"/> without a token, and equal to it with one.</param>
internal readonly record struct Caller(int Bucket)
{
    /// <summary>Number of buckets for anonymous callers.</summary>
    public const int BucketsMax = 4_096;

    /// <summary>True if the caller presented a valid token.</summary>
    public bool HasToken => Bucket >= BucketsMax;

    /// <summary>Name of the caller's token; empty without one.</summary>
    public string Name { get => field ?? ""; private init; }

    /// <summary>The caller that all tokens with this name are.</summary>
    public static Caller OfToken(string name) => new(BucketsMax) { Name = name };

    /// <summary>The caller of a request, once authentication has run.</summary>
    public static Caller Of(HttpContext context)
    {
        if (context.User.FindFirst(BearerHandler.NameClaim) is { } name) return OfToken(name.Value);
        return new Caller(Hash(context.Connection.RemoteIpAddress) & (BucketsMax - 1));
    }

    /// <summary>Returns the name of the caller's token; empty without one.</summary>
    public static string NameOf(HttpContext context) => context.User.FindFirst(BearerHandler.NameClaim)?.Value ?? "";

    /// <summary>True if the caller satisfies the policy.</summary>
    public static bool May(ClaimsPrincipal user, string policy) => user.HasClaim(BearerHandler.ScopeClaim, policy);

    private static int Hash(IPAddress? address)
    {
        if (address is null) return 0;
        if (address.IsIPv4MappedToIPv6) address = address.MapToIPv4();
        Span<byte> bytes = stackalloc byte[16];
        address.TryWriteBytes(bytes, out int length);

        // A host with one IPv6 address controls its entire /64.
        HashCode hash = default;
        hash.AddBytes(address.AddressFamily == AddressFamily.InterNetworkV6 ? bytes[..8] : bytes[..length]);
        return hash.ToHashCode();
    }
}
