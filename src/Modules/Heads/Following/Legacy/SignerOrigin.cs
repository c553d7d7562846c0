using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.Following.Legacy;

/// <summary>Infers where the signer in a document of 0.8.0 or earlier came from. Those releases did not record it.</summary>
internal static class SignerOrigin
{
    /// <summary>The built-in signers of all those releases. Later releases need no entries.</summary>
    private static readonly HashSet<string> BuiltIn = new(StringComparer.OrdinalIgnoreCase)
    {
        "0x018badc3c0026689d9f77f6a9cf6d31d954208bf", "0x039d75d5da1834d291e911fe58599d077184d01a",
        "0x05a220507e8f4c73a446dbafc5607016a7d5eab0", "0x0dd773e949a7e53f622a3a5cc89a6c6663652638",
        "0x0f68fc933d50f719abfbd680f56c22277e2f307c", "0x11e2785dcc88fbd03ea71df324cbbb0a529b88a2",
        "0x2270d6ec8e760daa317dd978cfb98c8f144b1f3a", "0x23449eae2bc890db1649aa3071b0e6a9aa97433b",
        "0x31f313d96a4b36a3b2170430498d79aa828e1e47", "0x3241a7d28ea74e807a5087ba637fb58d8ddcd078",
        "0x33c3ec8514dc0e122bb619a163ee6ff165339852", "0x3609513933100689bd1f84782529a99239842344",
        "0x3a0d08ce95984b5db59e604671e92a73c7897eb7", "0x3c1a357c4c77843d34750dbee68c589acb4f5f9b",
        "0x3cdacd9da979ab023a9f2d16c42afa062ccf33f5", "0x3dc8dfd0709c835cad15a6a27e089ff4cf4c9228",
        "0x4a0b7f6a778e3e91dbba791b7e43400a08735506", "0x4a65f5da5e80deffea844eaa15ce130e80605dc5",
        "0x507ed77351c009b1a807d7c419fbdee51945b9e2", "0x55930859cd7003f32a2ba171297408476532e535",
        "0x565b71025ab4de80aca33c62e51439af56301493", "0x56b4590bf3ef4bebdfb00148bad3554a720c940b",
        "0x5772253fa5941f24f8ba9677f5adfcac210bc123", "0x57cacbb0d30b01eb2462e5dc940c161aff3230d3",
        "0x5c846d98a3b37cae4b1a55c6b66dcd94df137363", "0x5f16631e1cb4487aad867901637f115e8441b4d1",
        "0x666bfb2bac23cf5fe3308301a3c5130f92d96b07", "0x74821fd9f9c524064a20bc245fda5d55066db9d8",
        "0x7a4e92ad7e40c8df264ed18010847e6c27ab3d82", "0x7b322282df45e537e5de76d60e1432db3cf3f8e1",
        "0x7c2bd59ee2a2c7391c9a240132f26071e9546262", "0x833c6f278474a78658af91ae8edc926fe33a230e",
        "0x89ea88ef4ac23f4c7fdc611fc9cd1c50df702c2c", "0x8dea38366bc426c6822aebe51210212542544c77",
        "0x900c36e0ccac26f9f49eca6bbd748e347531864b", "0x92dc533201e8634f0337d66a11820a8c4e902474",
        "0x93a14e6894eeb4ff6a373e1ad4f498c3a207afe4", "0x98a6bbae1f8f7e78c96d90f1705c1fa3bd29fbfc",
        "0x99804980804e9ebe78db89c049ffe36ceaaef654", "0x9b5639d472d6764b70f5046ac0b13438718398e0",
        "0x9c66333c504f3a4f5593d0e9739434744ccc5b5d", "0xa0bb66b57cd929386369080a36fde31b1c284a76",
        "0xa3ac51c395dda7a264d54890da04ddf61bcda359", "0xa5bdf717af725a47fd7378d3d9c833776951efa0",
        "0xa657d31425bc40068032ec4433d781099ed9ee3f", "0xa6f1c6c24de8b112dd3867db907d187d490e6ddf",
        "0xa7fa9ca4ac88686a542c0f830d7378eab4a0278f", "0xaaaa45d9549eda09e70937013520214382ffc4a2",
        "0xaf6e19be0f9ce7f8afd49a1824851023a8249e8a", "0xb08d817cfc56c76e6c09425602f04de68d63b993",
        "0xb18ad28cb78fd2eafac6941c24c5135515b796f0", "0xb1fed649e18588d081c5ea4ae14b61836dd0062a",
        "0xb71b58ffe538628557433dbbfa08d45ee5a69b44", "0xb830b99c95ea32300039624cb567d324d4b1d83c",
        "0xb9de90a90c5e441c483e754fe7341100d5fbaeca", "0xbb4f4b3a46361653be9db255d8ff2d004f0fb248",
        "0xbfea0b467a57aa8516204e3aa057c8f583371476", "0xc01f0a060848058140296b0395663c67fdbbdbc4",
        "0xc120bd1178485def5f761f85a4a393200a0aefd6", "0xc4af23456196924a38b5f8b0a0a437b84f648e9f",
        "0xc88138f5c82dd1bd327708c7f1c15e44ce7fda0c", "0xceed24b1fd4a4393f6a9d2b137d9597dd5482569",
        "0xd1705b4fffc540eded73046ee1f3a8db10d143f8", "0xdc42c666e47c7e56f6d9aa54425984dc81dca01c",
        "0xe3a3d534cca1efc77e12bd3e60f85a1267097cc8", "0xe7c264af5bdf997a78105a6e0ff32c126eda66d9",
        "0xe8cc65ea1be2dbe0ac950feeba8263a0c2da3cfc", "0xea5cc77599261f0954f5f24835db1874dd6e30c0",
        "0xef8452bfe63c7a370504bcedcf19d07f2dc6412f", "0xf881bf0ffc2b77adbf0ca2784ae038d78dc1853f",
        "0xfaaca0a10e4a23c5e01485de07767547d4d8056d",
    };

    /// <summary>True if neither a setting nor a built-in signer explains the stored one.</summary>
    /// <param name="fallback">The configured or built-in signer; null if the chain has neither.</param>
    public static bool IsFromL1(HeadDocument document, Address? fallback)
    {
        if (document.Signer is not { } stored) return false;
        if (document.ConfiguredSigner is { Length: > 0 } configured) return stored != configured;
        return fallback is not { } other || (stored != other.ToString() && !BuiltIn.Contains(stored));
    }
}
